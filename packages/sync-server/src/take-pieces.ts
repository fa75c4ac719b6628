import { widenTargets } from "@ringtide/cluster";
import { allEnded, asRingtideError, type Clock, type Logger, type RingtideError, retry } from "@ringtide/common";
import { divideItem, type ImportItem, isChecked } from "@ringtide/engine";
import type { SyncRefused } from "@ringtide/proto";
import type { Principal, ServingNode } from "@ringtide/session";
import { type Notices, resolved } from "./conflicts.ts";
import type { IncomingRange, Piece } from "./incoming-range.ts";
import { withoutHiddenTags } from "./site-tags.ts";

const BACKOFF = { firstPauseMs: 50, longestPauseMs: 2000 };
/** Another writer may create series while the entry is in flight. Only the next rejection then lists them. */
const MAX_UNNAMED_REFUSALS = 5;

interface Taken extends Notices {
  /** The number of new rows, new series and deleted points. */
  affected: number;
  /** The number of new rows that were already past this cluster's TTL. */
  expired: number;
  readonly refused: SyncRefused[];
}

interface TakeOptions {
  readonly principal: Principal;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly serving: () => ServingNode;
  /** How long a write is retried while there is no leader, memory or disk space. After that, the client retries. */
  readonly retryTimeoutMs: number;
  /** Aborted when the stream closes. */
  readonly signal: AbortSignal;
}

/**
 * Writes pieces of one range and item type, and resolves when a majority of each group has them on disk. Columns that
 * do not match the local series widen it, or are converted or dropped.
 */
export async function takePieces(range: IncomingRange, pieces: readonly Piece[], options: TakeOptions): Promise<Taken> {
  range.rejectedColumns.forgetIfMany();
  const taken: Taken = { affected: 0, expired: 0, refused: [], conflicts: [], heldBack: [] };
  const sent = pieces.flatMap(({ items }) => items);
  const all = withoutHiddenTags(range, sent, taken);
  if (all.some(isChecked)) await takeChecked(range, all, taken, options);
  else await takeItems(range, all, taken, options);
  return taken;
}

/**
 * Writes to each group separately. A combined write reports only one group's rejection, and its retry would make the
 * other groups repeat their checks.
 */
async function takeChecked(
  range: IncomingRange,
  all: readonly ImportItem[],
  taken: Taken,
  options: TakeOptions,
): Promise<void> {
  const { data } = options.serving().cluster;
  const byGroup = Map.groupBy(all, ({ device }) => data.placeOf(device).group);
  await allEnded(Array.from(byGroup.values(), (items) => takeItems(range, items, taken, options)));
  for (const [series, message] of [
    [taken.conflicts, "synced series properties conflict with local values"],
    [taken.heldBack, "synced deletion held back: the source cluster may never have had these rows"],
  ] as const)
    if (series[0] !== undefined) options.logger.warn(message, { series: series.length, ...series[0] });
}

/** Writes the items, and adds the results to `taken`. */
async function takeItems(
  range: IncomingRange,
  given: readonly ImportItem[],
  taken: Taken,
  options: TakeOptions,
): Promise<void> {
  let all = given;
  const { principal, clock, serving, retryTimeoutMs, signal } = options;
  for (let unnamed = 0; ; ) {
    const { cluster, sessions } = serving();
    const items = range.rejectedColumns.fit(all, cluster.metaState.encoderVersion, taken.refused);
    if (items.length === 0) return;
    const { origin, feedPosition, cut, splits, targetPath: path } = range;
    const command = { kind: "import", origin, feedPosition, cut, splits, items } as const;
    const take = () => sessions.import({ principal, path, command, signal });
    try {
      const { affected, expired } = await withRetries(take, clock, retryTimeoutMs, signal);
      taken.affected += affected;
      taken.expired += expired?.rows ?? 0;
      return;
    } catch (error) {
      const refusal = asRingtideError(error);
      if (refusal.code === "TABLET_TOO_LARGE" || refusal.code === "QUERY_TOO_LARGE")
        return takeHalves(range, all, refusal, taken, options);
      if (refusal.code === "SOURCE_CONFLICT") {
        all = resolved(all, refusal, taken);
        continue;
      }
      if (range.rejectedColumns.learn(refusal, items, cluster.metaState)) {
        const changes = range.rejectedColumns.takeWidenings(items);
        await withRetries(() => widenTargets(cluster, changes, { onlyInferred: false }), clock, retryTimeoutMs, signal);
        continue;
      }
      if (refusal.code !== "TYPE_MISMATCH" || ++unnamed > MAX_UNNAMED_REFUSALS) throw refusal;
    }
  }
}

/**
 * Widened columns may no longer fit in one entry, and deletions may be too large to reach this cluster's own exports and
 * targets. Writes the items in halves. Drops only an indivisible one that exceeds an entry.
 */
async function takeHalves(
  range: IncomingRange,
  all: readonly ImportItem[],
  refusal: RingtideError,
  taken: Taken,
  options: TakeOptions,
): Promise<void> {
  const [only] = all;
  const middle = all.length >>> 1;
  const halves =
    middle > 0 ? [all.slice(0, middle), all.slice(middle)] : only && divideItem(only)?.map((part) => [part]);
  if (halves === undefined) {
    if (refusal.code !== "TABLET_TOO_LARGE") throw refusal;
    if (only !== undefined) range.rejectedColumns.leaveOutItem(only, refusal.message, taken.refused);
    return;
  }
  for (const half of halves) await takeItems(range, half, taken, options);
}

/** Retries transient errors. A retry has no effect on groups that applied an earlier attempt. */
function withRetries<T>(act: () => Promise<T>, clock: Clock, retryTimeoutMs: number, signal: AbortSignal): Promise<T> {
  const untilMs = clock.monotonicMs() + retryTimeoutMs;
  const onFailure = (error: unknown, pauseMs: number) => {
    if (!mayPass(asRingtideError(error)) || clock.monotonicMs() + pauseMs > untilMs) throw error;
    return pauseMs;
  };
  return retry(act, { clock, signal, ...BACKOFF, onFailure });
}

function mayPass({ code, spec }: RingtideError): boolean {
  return code !== "SHUTTING_DOWN" && (spec.retryable || !spec.outcomeKnown || code === "DISK_FULL");
}
