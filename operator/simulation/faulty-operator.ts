/** The operator with an API server in memory: its caches lag, its writes fail, and it crashes. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { FakeObjects } from '@r-db/kubernetes/testing/fake-objects.ts';
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { isApiError } from '../object-api.ts';
import { nodeOfClaim } from '../specs/volumes.ts';
import { World, type WorldApi } from '../testing/world.ts';
import { LaggingView } from './lagging-view.ts';
import { MemoryClient, type WriteFault } from './memory-client.ts';
import { simulationLimits } from './simulation-limits.ts';

export interface SimulatedRun {
  /** What went wrong, in a sentence. Undefined: nothing. */
  readonly violation: string | undefined;
  /** The documented limit that has ended the run with a loss. That is no violation. */
  readonly limit?: string | undefined;
  /** The actions, for a person who looks for the cause. */
  readonly trace: readonly string[];
}

export class Violation extends Error {}

const resources = Object.values(resourceTypes);

export class FaultyOperator {
  readonly trace: string[] = [];
  readonly random: () => number;
  readonly objects = new FakeObjects();
  readonly world: World<WorldApi>;
  /** Without faults, all writes succeed, and the caches are current. */
  hasFaults = true;
  readonly #view: LaggingView;
  /** The caches of an operator that was paused, and does not know that another one has taken over. */
  readonly #oldView: LaggingView;
  /** True after a simulated crash: the process writes nothing any more. */
  #hasCrashed = false;

  /** The same seed gives the same faults. */
  constructor(seed: number) {
    const { objects } = this;
    this.random = seededRandom(seed);
    this.#view = new LaggingView(objects, resources);
    this.#oldView = new LaggingView(objects, resources);
    this.world = new World({
      api: { objects, [Symbol.asyncDispose]: async () => {} },
      client: new MemoryClient({ objects, faultOf: () => this.#chooseFault() }),
      view: this.#view,
      clockMs: () => simulationLimits.startMs,
    });
    objects.nowMs = () => this.world.nowMs();
    this.world.kubernetes.graceMs = simulationLimits.graceMs;
    objects.onChange(({ resource, before, after }) => {
      if (resource.kind !== 'PersistentVolumeClaim') return;
      if (before === undefined || after !== undefined) return;
      const node = nodeOfClaim(before.metadata.name);
      this.trace.push(`the volume of ${node} is deleted`);
      this.world.kubernetes.copies.deleteVolume(node);
    });
  }

  /** Runs a scenario, which throws `Violation` if the operator does something wrong. */
  async judgeScenario(scenario: () => Promise<void>): Promise<SimulatedRun> {
    try {
      await scenario();
      return { violation: undefined, trace: this.trace };
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      return { violation: error.message, trace: this.trace };
    }
  }

  async reconcile(): Promise<void> {
    this.#view.catchUp(this.hasFaults ? this.random : () => 1);
    this.trace.push('reconcile');
    await this.#reconcileWith(this.#view);
  }

  /** Afterwards, its caches can get the current state, which is old when it reconciles again. */
  async reconcileOld(): Promise<void> {
    this.trace.push('an old operator reconciles');
    await this.#reconcileWith(this.#oldView);
    if (this.random() < 0.7) this.#oldView.catchUp(() => 1);
  }

  restart(): void {
    this.trace.push('the operator restarts');
    this.#hasCrashed = false;
    this.world.restartOperator();
  }

  choose<T>(items: readonly T[]): T {
    return items[Math.floor(this.random() * items.length)] as T;
  }

  async #reconcileWith(view: LaggingView): Promise<void> {
    this.#hasCrashed = false;
    try {
      await this.world.reconcile({ view });
    } catch (error) {
      if (!isApiError(error)) throw error;
      this.trace.push(`failed: ${error.message}`);
    }
    if (this.#hasCrashed) this.restart();
  }

  #chooseFault(): WriteFault | undefined {
    if (this.#hasCrashed) return 'rejected';
    const chance = this.hasFaults ? simulationLimits.writeFaultChance : 0;
    if (this.random() >= chance) return undefined;
    this.#hasCrashed = this.random() < 0.3;
    const fault = this.choose(['rejected', 'lost'] as const);
    this.trace.push(`${fault} write${this.#hasCrashed ? ', then a crash' : ''}`);
    return fault;
  }
}
