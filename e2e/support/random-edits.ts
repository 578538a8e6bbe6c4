/** Random changes of a cluster's spec, as a hurried person would make them. */
import { seededRandom } from '@r-db/proto/seeded-random.ts';

/** A merge patch of the spec. `null` removes a field. */
export type SpecPatch = Readonly<Record<string, unknown>>;

export type Edit =
  { readonly kind: 'patch'; readonly spec: SpecPatch } | { readonly kind: 'kill-operator' };

export interface EditBounds {
  readonly nodesMax: number;
  readonly copiesMin: number;
  readonly copiesMax: number;
}

export class RandomEdits {
  /** The sequence repeats with the same seed. */
  readonly random: () => number;
  readonly #bounds: EditBounds;
  #nodes: number;
  #copies: number;
  #hasTypo = false;
  #count = 0;

  constructor(
    seed: number,
    spec: { readonly nodes: number; readonly replicationFactor: number },
    bounds: EditBounds,
  ) {
    this.random = seededRandom(seed);
    this.#bounds = bounds;
    this.#nodes = spec.nodes;
    this.#copies = spec.replicationFactor;
  }

  next(): Edit {
    this.#count++;
    // The next edit corrects the typo, so that other changes are possible again.
    if (this.#hasTypo) {
      this.#hasTypo = false;
      return patch({ image: null });
    }
    const { nodesMax, copiesMin, copiesMax } = this.#bounds;
    const dice = this.random();
    if (dice < 0.3) {
      this.#nodes = this.#choose(this.#copies, nodesMax);
      return patch({ nodes: this.#nodes });
    }
    if (dice < 0.5) {
      this.#copies = this.#choose(copiesMin, Math.min(copiesMax, this.#nodes));
      return patch({ replicationFactor: this.#copies });
    }
    if (dice < 0.65) {
      // Nodes can't change their memory while they run, so each of them is replaced.
      return patch({ resources: { limits: { memory: `${768 + 8 * this.#count}Mi` } } });
    }
    if (dice < 0.75) return patch({ podMetadata: { labels: { edit: `${this.#count}` } } });
    if (dice < 0.85) {
      this.#hasTypo = true;
      return patch({ image: `rdb.dev/no-such-image:${this.#count}` });
    }
    return { kind: 'kill-operator' };
  }

  /** Returns a whole number between two bounds, both included. */
  #choose(min: number, max: number): number {
    return min + Math.floor(this.random() * (max - min + 1));
  }
}

const patch = (spec: SpecPatch): Edit => ({ kind: 'patch', spec });
