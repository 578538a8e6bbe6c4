/** Checks with the API server that each account has only the permissions that it needs. */
import type { KubernetesObject, Resource } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { before, describe, it } from 'mocha';
import { apiServer } from '../support/api-server.ts';
import { demo, nodePods, requireDemo } from '../support/demo.ts';
import { tryKubectl } from '../support/kubectl.ts';
import {
  operatorNamespace,
  operatorPods,
  operatorUser,
  serviceAccountUser,
} from '../support/operator.ts';

/** `verbs resource` in a namespace. The answer is whether the account can do it. */
type Question = readonly [verbs: string, resource: string, namespace: string];

interface AccessReview extends KubernetesObject {
  readonly spec: object;
  readonly status?: { readonly allowed: boolean };
}

const accessReviews: Resource = {
  ...{ group: 'authorization.k8s.io', version: 'v1', kind: 'SubjectAccessReview' },
  ...{ plural: 'subjectaccessreviews', namespaced: false, status: false },
};

const everywhere = '*';
const elsewhere = 'kube-system';

/** All permissions of the operator in the namespaces that it manages. */
const operatorCan: readonly Question[] = [
  ['get list watch update', 'rdbclusters.rdb.dev', everywhere],
  ['update', 'rdbclusters.rdb.dev/status', everywhere],
  ['get list watch', 'rdbbackups.rdb.dev', everywhere],
  ['update', 'rdbbackups.rdb.dev/status', everywhere],
  ['get list watch', 'rdbimports.rdb.dev', everywhere],
  ['update', 'rdbimports.rdb.dev/status', everywhere],
  ['get list watch create delete', 'jobs.batch', everywhere],
  ['get list watch create update delete', 'leases.coordination.k8s.io', everywhere],
  ['get list watch create update delete', 'statefulsets.apps', everywhere],
  ['get list watch update delete', 'persistentvolumeclaims', everywhere],
  ['get list watch create update', 'configmaps', everywhere],
  ['get list watch create update delete', 'services', everywhere],
  ['get create update', 'secrets', everywhere],
  ['get list watch create update', 'serviceaccounts', everywhere],
  ['get list watch create update', 'roles.rbac.authorization.k8s.io', everywhere],
  ['get list watch create update', 'rolebindings.rbac.authorization.k8s.io', everywhere],
  ['get list watch create update', 'poddisruptionbudgets.policy', everywhere],
  ['get list watch create update delete', 'networkpolicies.networking.k8s.io', everywhere],
  ['get list watch update delete', 'pods', everywhere],
  ['create', 'pods/eviction', everywhere],
  ['create list', 'events.events.k8s.io', everywhere],
  ['get list watch', 'nodes', everywhere],
];
const operatorCannot: readonly Question[] = [
  ['list watch patch delete deletecollection', 'secrets', everywhere],
  ['create get', 'pods/exec', everywhere],
  ['create get', 'pods/attach', everywhere],
  ['create', 'pods/portforward', everywhere],
  ['get', 'pods/log', everywhere],
  ['create', 'serviceaccounts/token', everywhere],
  ['update patch delete', 'nodes', everywhere],
  ['get', 'nodes/proxy', everywhere],
  ['create update delete', 'clusterroles.rbac.authorization.k8s.io', everywhere],
  ['create update delete', 'clusterrolebindings.rbac.authorization.k8s.io', everywhere],
  ['escalate bind', 'roles.rbac.authorization.k8s.io', everywhere],
  ['escalate bind', 'clusterroles.rbac.authorization.k8s.io', everywhere],
  ['impersonate', 'users', everywhere],
  ['impersonate', 'serviceaccounts', everywhere],
  ['create update delete', 'customresourcedefinitions.apiextensions.k8s.io', everywhere],
  ['create delete patch deletecollection', 'rdbclusters.rdb.dev', everywhere],
  ['create update delete patch', 'rdbbackups.rdb.dev', everywhere],
  ['create update delete patch', 'rdbimports.rdb.dev', everywhere],
  ['update patch deletecollection', 'jobs.batch', everywhere],
  ['deletecollection', 'leases.coordination.k8s.io', everywhere],
  ['deletecollection', 'statefulsets.apps', everywhere],
  ['create deletecollection', 'persistentvolumeclaims', everywhere],
  ['deletecollection', 'services', everywhere],
  ['delete deletecollection', 'configmaps', everywhere],
  ['patch deletecollection', 'networkpolicies.networking.k8s.io', everywhere],
  ['create patch deletecollection', 'pods', everywhere],
  ['create update delete', 'deployments.apps', everywhere],
  ['create', 'namespaces', everywhere],
];
const nodeCan: readonly Question[] = [['list watch', 'leases.coordination.k8s.io', demo.namespace]];
const nodeCannot: readonly Question[] = [
  ['create delete patch', 'leases.coordination.k8s.io', demo.namespace],
  ['get update', 'leases.coordination.k8s.io/somebody-elses', demo.namespace],
  ['get list watch', 'leases.coordination.k8s.io', elsewhere],
  ['get list watch create update delete', 'secrets', demo.namespace],
  ['get list', 'configmaps', demo.namespace],
  ['get list delete', 'pods', demo.namespace],
  ['get list patch', 'rdbclusters.rdb.dev', demo.namespace],
  ['get list create update delete', 'networkpolicies.networking.k8s.io', demo.namespace],
  ['list', 'nodes', everywhere],
  ['create', 'pods/exec', demo.namespace],
];

describe('permissions', () => {
  let operator: string;
  let node: string;
  before(async () => {
    await requireDemo();
    operator = await operatorUser();
    const [pod] = await nodePods(demo.namespace, demo.name);
    if (pod === undefined) throw new Error('the cluster has no pod');
    node = serviceAccountUser(pod);
  });

  /** Returns the verbs of the question that the user may use. */
  async function allowed(user: string, [verbs, resource, namespace]: Question): Promise<string> {
    const answers = await Promise.all(
      verbs.split(' ').map(async (verb) => {
        const scope = namespace === everywhere ? {} : { namespace };
        return (await isAllowed(user, { verb, ...parseResource(resource), ...scope }))
          ? [verb]
          : [];
      }),
    );
    return answers.flat().join(' ');
  }

  for (const question of operatorCan) {
    it(`let the operator ${question[0]} ${question[1]}`, async () => {
      expect(await allowed(operator, question)).to.equal(question[0]);
    });
  }
  for (const question of operatorCannot) {
    it(`never let the operator ${question[0]} ${question[1]}`, async () => {
      expect(await allowed(operator, question)).to.equal('');
    });
  }
  for (const question of nodeCan) {
    it(`let a node ${question[0]} ${question[1]}`, async () => {
      expect(await allowed(node, question)).to.equal(question[0]);
    });
  }
  for (const question of nodeCannot) {
    it(`never let a node ${question[0]} ${question[1]} in ${question[2]}`, async () => {
      expect(await allowed(node, question)).to.equal('');
    });
  }

  it('let a node read and update the Leases of its cluster, by name', async () => {
    for (const lease of [`${demo.name}-node-0`, `${demo.name}-shard-0`]) {
      const question: Question = [
        'get update',
        `leases.coordination.k8s.io/${lease}`,
        demo.namespace,
      ];
      expect(await allowed(node, question)).to.equal('get update');
    }
  });

  it('limit all pods to the restricted standard', async () => {
    const pods = [...(await operatorPods()), ...(await nodePods(demo.namespace, demo.name))];
    expect(pods.length).to.be.above(3);
    // Their namespaces admit no other pods.
    for (const namespace of [operatorNamespace, demo.namespace]) {
      const words = ['get', 'namespace', namespace, '-o', 'jsonpath={.metadata.labels}'];
      expect((await tryKubectl(words)).stdout).to.include(
        '"pod-security.kubernetes.io/enforce":"restricted"',
      );
    }
  });
});

/** Asks the API server, like `kubectl auth can-i --as=USER` for a service account. */
async function isAllowed(user: string, resourceAttributes: object): Promise<boolean> {
  const [, , home] = user.split(':');
  const groups = [
    'system:authenticated',
    'system:serviceaccounts',
    `system:serviceaccounts:${home}`,
  ];
  const { status } = await apiServer().create<AccessReview>(accessReviews, {
    spec: { user, groups, resourceAttributes },
  });
  if (status === undefined) throw new Error('the SubjectAccessReview has no status');
  return status.allowed;
}

/**
 * Parses `resource.group/subresource`. Only core resources have no group. For Leases, the last part
 * is the name of one object.
 */
function parseResource(text: string): object {
  const [kind = '', last] = text.split('/');
  const [resource, ...group] = kind.split('.');
  return {
    resource,
    group: group.join('.'),
    [resource === 'leases' ? 'name' : 'subresource']: last,
  };
}
