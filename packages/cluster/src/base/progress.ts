/** The progress of a continuous query. All runs up to `last` have written their points. Times are in ticks. */
export interface ContinuousProgress {
  /** The scheduled time of the next run. Absent before the first run. */
  readonly next?: string;
  /** The scheduled time of the last completed run. */
  readonly last?: string;
  readonly skipped: number;
  /** The output of the last run that had something to compute. Absent before that run, and before cluster version 4. */
  readonly output?: {
    readonly points: number;
    /** The number of target series, whether or not they received values. */
    readonly targets: number;
    /** The number of such runs so far, as long as none has written a point. After that it is 0. */
    readonly emptyRuns: number;
  };
  readonly error?: string;
  /** The series that a recent run has skipped. The first run after `until` clears it. Requires cluster version 5. */
  readonly omission?: {
    readonly text: string;
    readonly until: string;
    /** Set if the query is meant to skip such series, as `avg(*)` is, so that `doctor` reports no problem. */
    readonly isRemark?: true;
  };
  /** Set while the next run fails: `passing` if the cause is transient, `lasting` if it needs operator action. */
  readonly trouble?: "passing" | "lasting";
  /** The first run that began while the clocks were ahead of the trusted time. Requires cluster version 6. */
  readonly firstDoubtful?: string;
  /** The shortest TTL of the sources at the last run, if they had one. Requires cluster version 6. */
  readonly sourceTtlMs?: number;
  /** Earlier windows are not recomputed, because their source rows had once expired. Requires cluster version 6. */
  readonly finalBefore?: string;
  /** For an alert rule: in runs before this time, no instance fires because it is silent. */
  readonly silentFrom?: string;
  /** For an alert rule: why the last delivery failed. */
  readonly deliveryError?: string;
  /** For an alert rule. Requires cluster version 6. */
  readonly blindSpots?: BlindSpots;
}

export const MAX_BLIND_EXAMPLES = 5;
export const MAX_SAVED_WATERMARKS = 20;

/** The devices whose points miss the windows of an alert rule. */
export interface BlindSpots {
  /** Since when the checks have been uninterrupted. Late points that arrived earlier may not have been noticed. */
  readonly since?: string;
  readonly devices: number;
  /** How many of them are ahead, or had late points in the last hour that were not evaluated and under a day old. */
  readonly missed: number;
  readonly examples: readonly BlindDevice[];
  /** Why the last check was incomplete. */
  readonly error?: string;
  /** The latest run that was due at the last successful check. */
  readonly checkedRun?: string;
  /** Some of the series that were overdue then, so that the rule's next runner notices their late points. */
  readonly watermarks?: readonly SavedWatermark[];
}

export interface SavedWatermark {
  readonly device: string;
  /** The position of the measurement among those of WHEN. */
  readonly measurement: number;
  /** The newest timestamp of the series. */
  readonly time: string;
}

export interface BlindDevice {
  readonly device: string;
  /** `behind` if even its newest point was too old for the window, and `late` if only earlier ones were. */
  readonly cause: "ahead" | "behind" | "late";
  readonly offsetMs: number;
  /** When this was last noticed. */
  readonly at: string;
  /** Its past windows were evaluated after the points arrived. */
  readonly isEvaluated?: true;
}

/** A node's progress report for a query that it runs. `serial` increases with each report of an attempt. */
export interface ProgressNote {
  readonly place: number;
  readonly attempt: number;
  readonly serial: number;
  readonly progress: ContinuousProgress;
}
