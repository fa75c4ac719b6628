import { type Deadline, findPrefix, groupName, Pacer, RingtideError } from "@ringtide/common";
import {
  decodeCommand,
  encodeCommand,
  idRunsOf,
  type ReplicaStorage,
  type Series,
  type SeriesFilter,
} from "@ringtide/engine";
import type { ClusterOptions } from "../base/options.ts";
import { patternsOf } from "./log-watch.ts";

export type FilterOptions = Pick<ClusterOptions, "compileTagTest" | "maxEntryBytes">;

const SERIES_PER_STEP = 1024;

/** Returns a test of whether a series is in the filter's scope. */
export function scopeTestOf(filter: SeriesFilter | undefined): (series: Series) => boolean {
  if (filter?.scope === undefined) return () => true;
  const paths = new Set(filter.scope);
  return ({ device, measurement }) => findPrefix(`${device}.${measurement}`, (path) => paths.has(path)) !== undefined;
}

/**
 * Replaces the filter of a deletion with the ids of the series that pass it. Only the leader evaluates the condition,
 * because that may take long, and because releases may differ in how they match a regular expression.
 */
export async function withChosenSeries(
  payload: Uint8Array,
  { schema, group }: ReplicaStorage,
  { compileTagTest, maxEntryBytes }: FilterOptions,
  deadline: Deadline,
): Promise<Uint8Array> {
  const { request, epoch, command } = decodeCommand(payload);
  if (command.kind !== "deleteData" && command.kind !== "deleteSeries") return payload;
  const logged = { ...command, filter: undefined, removesEmpty: false };
  if (command.filter === undefined) return encodeCommand(request, logged, epoch);
  const passing = compileTagTest(command.filter.condition);
  const isInScope = scopeTestOf(command.filter);
  const pacer = new Pacer(deadline.clock);
  const failure = `${groupName(group)} has deleted nothing: use several statements with narrower paths`;
  const ids: number[] = [];
  const candidates: Series[] = [];
  const choose = async (): Promise<void> => {
    if (deadline.isOver) throw new RingtideError("OVERLOADED", `the tags could not be tested in time, so ${failure}`);
    for (const { id } of await passing(candidates.splice(0).filter(isInScope))) ids.push(id);
    if (pacer.isDue) await pacer.pace();
  };
  for (const pattern of patternsOf(command)) {
    for (const series of schema.match(pattern, { prefix: true }))
      if (candidates.push(series) === SERIES_PER_STEP) await choose();
    await choose();
  }
  const resolved = encodeCommand(request, { ...logged, chosen: idRunsOf(ids) }, epoch);
  if (resolved.length <= maxEntryBytes) return resolved;
  throw new RingtideError("TABLET_TOO_LARGE", `${ids.length} series do not fit in one log entry, so ${failure}`);
}
