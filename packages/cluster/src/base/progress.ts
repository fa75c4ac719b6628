import * as v from "valibot";
import { COUNT, FLAG, fields, ifValid, listOf, TICKS, textUpTo } from "./command-schema.ts";
import { POSITION } from "./position.ts";

/** These limits bound the state that each node holds in memory. */
export const MAX_CONTINUOUS_ERROR_LENGTH = 500;
export const MAX_BLIND_EXAMPLES = 5;
const MAX_SAVED_WATERMARKS = 20;

const SHORT_TEXT = textUpTo(MAX_CONTINUOUS_ERROR_LENGTH);

const SAVED_WATERMARK = fields({ device: SHORT_TEXT, measurement: COUNT, time: TICKS });

const BLIND_DEVICE = fields({
  device: SHORT_TEXT,
  /**
   * `behind` if even its newest point was too old for the window, and `late` if only earlier ones were. `sparse` if
   * it sent no point that could complete FOR; `device` may then be a tag set.
   */
  cause: v.picklist(["ahead", "behind", "late", "sparse"]),
  /** With timestamps of the wrong precision, the offset is not a safe integer. */
  offsetMs: v.number(),
  /** When this was last noticed. */
  at: TICKS,
  /** Its past windows were evaluated after the points arrived. */
  isEvaluated: FLAG,
});
export type BlindDevice = v.InferOutput<typeof BLIND_DEVICE>;

/** The devices whose points miss the windows of an alert rule. */
const BLIND_SPOTS = fields({
  /** Late points that arrived before this time may not have been noticed. */
  since: ifValid(TICKS),
  devices: COUNT,
  /** How many of them are ahead, or in the last hour were sparse again or had unevaluated points under a day old. */
  missed: COUNT,
  examples: listOf(BLIND_DEVICE, MAX_BLIND_EXAMPLES),
  /** Why the last check was incomplete. */
  error: ifValid(SHORT_TEXT),
  /** The late points up to this position have been handled. Requires cluster version 7. */
  position: ifValid(POSITION),
  /** The latest run that was due when the position was taken. */
  checkedRun: ifValid(TICKS),
  /** Only release 0.6.0 writes and reads these. Its log must replay to the same state. */
  watermarks: ifValid(listOf(SAVED_WATERMARK, MAX_SAVED_WATERMARKS)),
});
export type BlindSpots = v.InferOutput<typeof BLIND_SPOTS>;

/** `checkedRun` is kept only together with what was found then. */
function withoutPartialCheck(spots: BlindSpots): BlindSpots {
  const { checkedRun, position, watermarks, ...others } = spots;
  return checkedRun === undefined || (position ?? watermarks) === undefined ? others : spots;
}

/** The progress of a continuous query. All runs up to `last` have written their points. Times are in ticks. */
const PROGRESS = fields({
  /** The scheduled time of the next run. Absent before the first run. */
  next: ifValid(TICKS),
  /** The scheduled time of the last completed run. */
  last: ifValid(TICKS),
  skipped: COUNT,
  /** The output of the last run that had something to compute. Absent before that run, and before cluster version 4. */
  output: ifValid(
    fields({
      points: COUNT,
      /** The number of target series, whether or not they received values. */
      targets: COUNT,
      /** The number of such runs so far, as long as none has written a point. After that it is 0. */
      emptyRuns: COUNT,
    }),
  ),
  error: ifValid(SHORT_TEXT),
  /** When `error` was recorded. Requires `repairedQueries`. */
  errorAt: ifValid(TICKS),
  /** The series that a recent run has skipped. The first run after `until` clears it. Requires cluster version 5. */
  omission: ifValid(
    fields({
      text: SHORT_TEXT,
      until: TICKS,
      /** Set if the query is meant to skip such series, as `avg(*)` is, so that `doctor` reports no problem. */
      isRemark: FLAG,
    }),
  ),
  /** Set while the next run fails: `passing` if the cause is transient, `lasting` if it needs operator action. */
  trouble: ifValid(v.picklist(["passing", "lasting"])),
  /** The first run that began while the clocks were ahead of the trusted time. Requires cluster version 6. */
  firstDoubtful: ifValid(TICKS),
  /** Written only by release 0.6.0, whose log must replay to the same state. */
  sourceTtlMs: ifValid(COUNT),
  /** For an alert rule: it had evaluated earlier windows before the clocks fell behind. Requires cluster version 6. */
  finalBefore: ifValid(TICKS),
  /** For an alert rule: in runs before this time, no instance fires because it is silent. */
  silentFrom: ifValid(TICKS),
  /** For an alert rule: why the last delivery failed. */
  deliveryError: ifValid(SHORT_TEXT),
  /** For an alert rule. Requires cluster version 6. */
  blindSpots: ifValid(v.pipe(BLIND_SPOTS, v.transform(withoutPartialCheck))),
  /** All changes before it are repaired or reported. This and the following fields require `repairedQueries`. */
  position: ifValid(POSITION),
  /** The windows that end in [from, to) belong to runs before `next`, but are still to be computed. */
  missed: ifValid(fields({ from: TICKS, to: TICKS })),
  /** In the windows that end in [from, to), some targets could not be written. They are tried again. */
  unwritten: ifValid(fields({ from: TICKS, to: TICKS })),
  /** The number of the last REFRESH that is done. */
  refreshed: ifValid(COUNT),
  /** Results in [from, to) that may be wrong. They are reported until `until`. */
  unrepaired: ifValid(fields({ text: SHORT_TEXT, from: TICKS, to: TICKS, until: TICKS })),
  /** Set while repairs keep failing. */
  repairError: ifValid(SHORT_TEXT),
});
export type ContinuousProgress = v.InferOutput<typeof PROGRESS>;

/** A node's progress report for a query that it runs. `serial` increases with each report of an attempt. */
export const PROGRESS_NOTE = fields({
  place: COUNT,
  attempt: COUNT,
  serial: COUNT,
  progress: PROGRESS,
});
export type ProgressNote = v.InferOutput<typeof PROGRESS_NOTE>;
