/* Reads a replica's horizons, and finds the changes since a position that it can no longer report. */

import type { Pacer } from "@ringtide/common";
import { MIN_TIME } from "@ringtide/tsfile";
import type { Gap, Horizon, LogPosition } from "../api.ts";
import type { ReplicaState } from "../memory/state.ts";
import { ALL_TIMES, earlier, later } from "../reads.ts";
import type { Edge, HorizonRecord } from "../store/change-records.ts";
import type { SeriesPatterns } from "./series-patterns.ts";

const ITEMS_PER_STEP = 256;
/** Longer lists of gaps are reported for the whole group. */
const MAX_GAP_CHARACTERS = 256 * 1024;
const GAP_CHARACTERS = 80;

export async function findHorizons(
  state: ReplicaState,
  patterns: SeriesPatterns,
  after: bigint,
  pacer: Pacer,
): Promise<readonly Horizon[]> {
  const horizons: Horizon[] = [];
  const visit = ({ path, subject, hidesPathTags }: HorizonRecord, edges: readonly Edge[]): void => {
    const time = edges.map((edge) => edge.time).reduce(later);
    if (subject === "database") horizons.push({ path, time, isDatabase: true });
    else horizons.push({ path, time, ...(hidesPathTags && { hidesPathTags }) });
  };
  await forEachHorizon(state, patterns, ({ time }) => time > after, visit, pacer);
  return horizons.sort((a, b) => (a.path < b.path ? -1 : Number(a.path > b.path)));
}

export async function findGaps(
  state: ReplicaState,
  since: LogPosition,
  patterns: SeriesPatterns,
  pacer: Pacer,
): Promise<readonly Gap[]> {
  // A reader that has seen nothing has missed nothing.
  if (since.index === 0) return [];
  const after = state.history.indexOf(since);
  const gaps = state.horizons.newestVersion > after ? limited(await removedRows(state, after, patterns, pacer)) : [];
  const { name, lostDeletion, lostFile } = state.history.record;
  if (since.history !== name) gaps.push({ device: undefined, ...ALL_TIMES, cause: "fork" });
  if (lostDeletion > after) gaps.push({ device: undefined, ...ALL_TIMES, cause: "deletions" });
  if (lostFile > after) gaps.push({ device: undefined, ...ALL_TIMES, cause: "damage" });
  return gaps;
}

function limited(gaps: Gap[]): Gap[] {
  const characters = gaps.reduce((sum, { device = "" }) => sum + device.length + GAP_CHARACTERS, 0);
  if (characters <= MAX_GAP_CHARACTERS) return gaps;
  return Array.from(
    Map.groupBy(gaps, ({ cause }) => cause),
    ([cause, some]) => ({
      device: undefined,
      from: some.map(({ from }) => from).reduce(earlier),
      to: some.map(({ to }) => to).reduce(later),
      cause,
    }),
  );
}

/** A horizon's version is an upper bound for all devices of its command. The marks can tell which had such rows. */
async function removedRows(state: ReplicaState, after: number, patterns: SeriesPatterns, pacer: Pacer): Promise<Gap[]> {
  const found: (readonly [HorizonRecord, Edge])[] = [];
  const visit = (record: HorizonRecord, edges: readonly Edge[]): void => {
    for (const edge of edges) found.push([record, edge]);
  };
  await forEachHorizon(state, patterns, ({ version }) => version > after, visit, pacer);
  if (found.length === 0) return [];
  const maxTime = found.map(([, { time }]) => time).reduce(later);
  const firstTimes = await firstTimesAfter(state, after, maxTime, pacer);
  return found.flatMap(([{ id, subject, path, earlierVersion }, { time, expiredVersion }]): Gap[] => {
    const isKnown = firstTimes !== undefined && subject !== "database" && earlierVersion <= after;
    const from = isKnown ? firstTimes.get(id) : MIN_TIME;
    if (from === undefined || from >= time) return [];
    const cause = expiredVersion > after ? "expired" : "trimmed";
    return [{ device: subject === "database" ? undefined : path, from, to: time - 1n, cause }];
  });
}

/** Returns the oldest time that each device has received after the index, unless the marks do not reach back so far. */
async function firstTimesAfter(
  state: ReplicaState,
  after: number,
  maxTime: bigint,
  pacer: Pacer,
): Promise<ReadonlyMap<number, bigint> | undefined> {
  const marks = state.marks.between(after, Number.POSITIVE_INFINITY, maxTime);
  if (marks === undefined) return undefined;
  const times = new Map<number, bigint>();
  for (let mark = 0; mark < marks.count; mark++) {
    if (mark % ITEMS_PER_STEP === 0 && pacer.isDue) await pacer.pace();
    const from = marks.fromAt(mark);
    const known = times.get(marks.deviceIdAt(mark));
    if (known === undefined || from < known) times.set(marks.deviceIdAt(mark), from);
  }
  return times;
}

/** Visits the records that have wanted edges of matching series. Databases come last, as devices may move to them. */
async function forEachHorizon(
  { horizons }: ReplicaState,
  patterns: SeriesPatterns,
  isWanted: (edge: Edge) => boolean,
  visit: (record: HorizonRecord, edges: readonly Edge[]) => void,
  pacer: Pacer,
): Promise<void> {
  let count = 0;
  for (const record of horizons.devices()) {
    if (++count % ITEMS_PER_STEP === 0 && pacer.isDue) await pacer.pace();
    if (!record.edges.some(isWanted) || !patterns.mayMatch(record.path)) continue;
    const isMatching = ({ measurements }: Edge): boolean =>
      measurements === undefined || patterns.among(record.path, measurements).length > 0;
    const edges = record.edges.filter((edge) => isWanted(edge) && isMatching(edge));
    if (edges.length > 0) visit(record, edges);
  }
  for (const record of horizons.databases())
    if (record.edges.some(isWanted) && patterns.mayMatchBelow(record.path)) visit(record, record.edges);
}
