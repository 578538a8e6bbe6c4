/**
 * Keeps the rules of the hosts equal to the NetworkPolicies of a namespace while pods come and go.
 * Only one engine can run at a time.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { hosts, inside } from '../cluster/layout.ts';
import {
  type NetworkPolicy,
  type PolicyNamespace,
  type PolicyPod,
  policyChain,
  policyRules,
} from '../cluster/policies.ts';
import { runCommand, tryCommand } from '../cluster/run-command.ts';
import { listObjects } from './api-server.ts';
import { operatorNamespace } from './operator.ts';

const lookAgainMs = 500;

export class PolicyEngine implements AsyncDisposable {
  readonly #stop = new AbortController();
  readonly #rules = new Map<string, string>();
  readonly #namespaces: readonly string[];
  #running: Promise<void> = Promise.resolve();

  private constructor(namespaces: readonly string[]) {
    this.#namespaces = namespaces;
  }

  /** Resolves when the current policies of the test and of the operator are active. */
  static async start(testNamespace: string): Promise<PolicyEngine> {
    const engine = new PolicyEngine([testNamespace, operatorNamespace]);
    await engine.apply();
    for (const { namespace } of hosts) {
      await runCommand([...iptables(namespace), '-I', 'FORWARD', '-j', policyChain]);
    }
    engine.#running = engine.#keep();
    // The dispose method reports the error.
    engine.#running.catch(() => {});
    return engine;
  }

  /** Reads the cluster, and changes the rules of the hosts that need it. */
  async apply(): Promise<void> {
    const [all, pods, namespaces] = await Promise.all([
      listObjects<NetworkPolicy>('NetworkPolicy'),
      listObjects<PolicyPod>('Pod'),
      listObjects<PolicyNamespace>('Namespace'),
    ]);
    const policies = all.filter(({ metadata }) => this.#namespaces.includes(metadata.namespace));
    for (const host of hosts) {
      const input = policyRules(host, { policies, pods, namespaces });
      if (this.#rules.get(host.name) === input) continue;
      await runCommand([...inside(host.namespace), 'iptables-restore', '--wait', '--noflush'], {
        input,
      });
      this.#rules.set(host.name, input);
    }
  }

  /** Removes all policies. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#running;
    for (const { namespace } of hosts) {
      await tryCommand([...iptables(namespace), '-D', 'FORWARD', '-j', policyChain]);
      await tryCommand([...iptables(namespace), '-F', policyChain]);
      await tryCommand([...iptables(namespace), '-X', policyChain]);
    }
  }

  async #keep(): Promise<void> {
    while (!this.#stop.signal.aborted) {
      await this.apply();
      await sleep(lookAgainMs);
    }
  }
}

function iptables(namespace: string): readonly string[] {
  return [...inside(namespace), 'iptables', '--wait'];
}
