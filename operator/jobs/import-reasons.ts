/** The conditions and Events of an RDbImport. `write-reference.ts` writes docs/rdbimport.md from them. */
import { conditionMaker } from '../condition-format.ts';
import type { Reason } from '../reason.ts';

const nothing = '';

export const importConditions = {
  Imported: 'The cluster has all data of the source, except what spec.acceptMissing leaves out.',
} as const;

export const importReasons = {
  Imported: {
    ImportComplete: {
      status: true,
      meaning:
        'The cluster has all data, unless spec.acceptMissing is set. If the source is a live server, it accepts no writes for ten minutes, so connect all clients to the cluster now. Sentinels can end this pause by a failover.',
      action: nothing,
    },
    Waiting: {
      status: false,
      meaning: 'The import has not begun. The message names what it waits for.',
      action: nothing,
    },
    CannotStart: {
      status: false,
      meaning: 'The pod of the import can not start. The message has the reason.',
      action:
        'Correct the cause, such as the name of a Secret. The pod then starts by itself. After a change of the RDbCluster, such as spec.image or spec.jobs, create the RDbImport again.',
    },
    Copying: {
      status: false,
      meaning: 'The keys of the source are being copied.',
      action: nothing,
    },
    Following: {
      status: false,
      meaning: 'The cluster has all keys, and gets each change of the source.',
      action: 'Set spec.cutOver to true when the cluster should take over.',
    },
    DataMissing: {
      status: false,
      meaning:
        'The import follows the source, but the cluster can not store some data. The log of the Job has the reasons. The cut-over waits, unless spec.acceptMissing is true.',
      action: 'Delete or shorten these keys at the source, or set spec.acceptMissing to true.',
    },
    TakingOver: {
      status: false,
      meaning: 'The source accepts no writes, and the cluster gets the last ones.',
      action: nothing,
    },
    NoAnswer: {
      status: false,
      meaning:
        'The pod of the import does not answer the operator, so the cluster can lack changes of the source.',
      action:
        'Check the pod and its host, and that no NetworkPolicy keeps the operator from its port 9121. Keep the clients at the source.',
    },
    ImportFailed: {
      status: false,
      meaning:
        'The import has failed, or the cluster lacks a part of the data. The message has the reason. The source accepts writes again, after ten minutes at the latest.',
      action:
        'If the pod was killed during the cut-over, send the source CLIENT UNPAUSE. Correct the cause, and empty the cluster. Then create another RDbImport.',
    },
    ClusterMissing: {
      status: false,
      meaning: 'The cluster does not exist.',
      action: 'Create the RDbCluster, or delete the RDbImport.',
    },
  },
} as const satisfies Record<keyof typeof importConditions, Record<string, Reason>>;

/** The messages for a file. They replace the meanings that describe a live server. */
export const fileMessages: Partial<Record<keyof typeof importReasons.Imported, string>> = {
  ImportComplete: 'The cluster has all data of the file, unless spec.acceptMissing is set.',
  NoAnswer: 'The pod of the import does not answer the operator, so its progress is unknown.',
  ImportFailed: 'The import has failed, so the cluster can lack a part of the data.',
};

export const importEvents = {
  ImportComplete: 'The cluster has the data of the source.',
  ImportFailed: 'An import has failed. The message has the reason.',
} as const;

export const importCondition = conditionMaker(importReasons);
