import type { SelectStatement } from "@ringtide/sql";
import type { SetsOperation } from "../../model.ts";
import { filterPartitions, type PartitionedBatch, startOf } from "../../partitions.ts";
import { choiceByTags } from "../../plan/path-tags.ts";
import { sourceOfDevices } from "../../plan/select.ts";
import { ALL_TIMES } from "../../ranges.ts";
import type { TagSet } from "../../set-batch.ts";
import { plainFragment, type QueryRun } from "../reply.ts";
import { mergeSets } from "./merge-groups.ts";

/** The lowest and the highest of consecutive sets. */
type Bounds = readonly [TagSet, TagSet];

/** Applies SLIMIT and SOFFSET to the sets of all devices, whatever their series and points. Undefined if none is left. */
export async function chosenSets(run: QueryRun, statement: SelectStatement): Promise<Bounds | undefined> {
  const { columnOffset = 0, columnLimit = Number.POSITIVE_INFINITY } = statement;
  let bounds: Bounds | undefined;
  let number = 0;
  let previous: TagSet | undefined;
  for await (const { partitions: sets } of await listSets(run, statement))
    for (const set of sets) {
      if (set === previous) continue;
      if (number === columnOffset + columnLimit) return bounds;
      if (number++ >= columnOffset) bounds = [bounds?.[0] ?? set, set];
      previous = set;
    }
  return bounds;
}

async function listSets(
  run: QueryRun,
  { from, tagCondition, alignByTags }: SelectStatement,
): Promise<AsyncIterable<Pick<PartitionedBatch, "partitions">>> {
  const all = { kind: "series", path: { text: "*", place: { offset: 0, length: 0 } } } as const;
  const { patterns, groups } = sourceOfDevices({ from, items: [{ expression: all, alias: undefined }] }, run.cluster, {
    ...run.options,
    answers: { ...run.answers, fixesDepth: true },
  });
  const operation: SetsOperation = {
    ...{ kind: "sets", keys: alignByTags?.keys ?? [], items: [], tags: [], windows: undefined },
    ...{ mostRows: 0, reversesSets: false, keepsEmptySets: true },
  };
  const pathTags = { ...choiceByTags(tagCondition, run.cluster), filtersDevices: true };
  const fragment = { ...plainFragment(run, { patterns, range: ALL_TIMES }, operation), pathTags };
  const replies = await run.openSelect(new Map(groups.map((group) => [group, fragment])));
  const sources = replies.map((reply) => ({ reply, types: [], places: [] }));
  return mergeSets(run, sources, {
    descending: false,
    reversesSets: false,
    mostRows: undefined,
    folds: false,
    types: [],
  });
}

/** Keeps the sets within the bounds, and stops reading after them. */
export async function* setsWithin(
  batches: AsyncIterable<PartitionedBatch>,
  bounds: Bounds | undefined,
  reversesSets: boolean,
): AsyncGenerator<PartitionedBatch> {
  if (bounds === undefined) return;
  const [lowest, highest] = bounds;
  for await (const batch of batches) {
    const mask = new Uint8Array(batch.rows);
    for (const [at, set] of batch.partitions.entries())
      if (set >= lowest && set <= highest) mask.fill(1, startOf(batch, at), batch.ends[at]);
    const kept = filterPartitions(batch, mask);
    if (kept.rows > 0) yield kept;
    const last = batch.partitions.at(-1) as TagSet;
    if (reversesSets ? last < lowest : last > highest) return;
  }
}
