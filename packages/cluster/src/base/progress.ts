/** How far a continuous query is. The points of all runs up to `last` are written. Times are in ticks. */
export interface ContinuousProgress {
  /** The border of the next run. Missing: the first one is still to come. */
  readonly next?: string;
  /** The border of the last run that was done. */
  readonly last?: string;
  /** Runs that were left out. */
  readonly skipped: number;
  /** Of the last run that had something to compute. Missing before that run, and before cluster version 4. */
  readonly output?: {
    readonly points: number;
    /** The series to which it would have written any values. */
    readonly targets: number;
    /** The number of such runs while none of them has written a point. 0 once one has. */
    readonly emptyRuns: number;
  };
  /** Why a run has last failed. */
  readonly error?: string;
  /** The next run has failed, for a reason that passes by itself, or for one that a person has to remove. */
  readonly trouble?: "passing" | "lasting";
}

/** What a node tells of a query that it runs. `serial` rises with each note of an attempt. */
export interface ProgressNote {
  readonly place: number;
  readonly attempt: number;
  readonly serial: number;
  readonly progress: ContinuousProgress;
}
