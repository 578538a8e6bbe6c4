/** Describes one reason of a condition for the reference. */
export interface Reason {
  /** The status of the condition with this reason. */
  readonly status: boolean;
  readonly meaning: string;
  /** What the user should do. Empty: nothing. */
  readonly action: string;
}

/** The action of a reason that needs none. */
export const nothing = '';
