import { RingtideError } from "@ringtide/common";
import { ERA_SPAN, eraOf } from "@ringtide/tsfile";
import { gathersTogether } from "../../functions/aggregates.ts";
import type { SetsOperation } from "../../model.ts";
import { SetLayout } from "../../operators/set-layout.ts";
import { type ReplicaContext, seriesMessages } from "../resolve.ts";
import { findMembers, namedSeries } from "../selection.ts";
import { distanceOf, HeldSets, isStartOfSet, type RowKey, startOfSet } from "./held-sets.ts";
import { SetReader } from "./set-reader.ts";
import { SetSender } from "./set-sender.ts";
import { paced } from "./sort-order.ts";

/** A pass aims at this share of its memory, because sets and times are not all alike. */
const FILL = 0.75;
/** A pass covers at most this many times the members or positions of the one before. */
const GROWTH = 8;

/**
 * Runs ALIGN BY TAGS. Files are in slot order and the result is in the order of sets and times, so the rows are read in
 * passes: as many consecutive sets as fit in memory, or a time slice of one set. The first pass tries everything, and
 * each later one is sized by the pass before it.
 */
export async function* runSets(context: ReplicaContext, operation: SetsOperation): AsyncGenerator<Uint8Array> {
  const { fragment, budget, pacer } = context;
  const together = operation.items.find(({ name }) => name !== undefined && gathersTogether(name));
  if (together !== undefined)
    throw new RingtideError("UNSUPPORTED", `replicas cannot fold ${together.name} by tag set`);
  const members = await findMembers(context, operation);
  const named = fragment.resumed?.series ?? namedSeries(members);
  const layout = new SetLayout(operation.items, named);
  const reader = new SetReader(context, operation, members, layout);
  yield* seriesMessages(context, named, members.seriesCount);
  const { sets, starts, setOf } = members;
  const { descending } = fragment;
  const { mostRows = Number.POSITIVE_INFINITY } = operation;
  const plan = { members, columns: layout.columns, descending, mostRows, budget };
  const sender = new SetSender(context, operation, members, reader.grid);
  const { from, to } = reader.positions;
  const [firstDistance, lastDistance] = descending ? [-to, -from] : [from, to];
  let [floor, size] = [startOfSet(0), setOf.length];
  /** Where the next time slice ends, as by `distanceOf`. If undefined, the pass tries the rest of its sets. */
  let sliceEnd: bigint | undefined;
  // Unless some of them are empty, the first windows are all that a limit needs.
  if (reader.grid !== undefined && sets.length === 1 && mostRows > 0 && mostRows < reader.grid.count)
    sliceEnd = firstDistance + BigInt(mostRows);
  while (floor.set < sets.length) {
    const first = starts[floor.set] as number;
    const lastSet = isStartOfSet(floor) ? (setOf[first + size - 1] ?? sets.length - 1) : floor.set;
    const held = new HeldSets(plan, floor, lastSet + 1);
    if (sliceEnd !== undefined && sliceEnd <= lastDistance) held.horizon = keyAt(floor.set, sliceEnd, descending);
    await reader.read(held);
    const order = await paced(held.finish(), pacer);
    yield* sender.send(held, order);
    const keptBytes = order.reduce((bytes, row) => bytes + held.sizeOf(row), 0);
    const growth = Math.min(GROWTH, (FILL * held.maxBytes) / keptBytes);
    floor = sender.rowsOfSet >= mostRows && !isStartOfSet(held.horizon) ? startOfSet(floor.set + 1) : held.horizon;
    size = Math.max(1, Math.floor(((starts[floor.set] as number) - first) * growth));
    sliceEnd = undefined;
    if (!isStartOfSet(floor) && order.length > 0) {
      const covered = distanceOf(floor) - distanceOf(held.keyOf(order[0] as number));
      sliceEnd = distanceOf(floor) + (BigInt(Math.ceil(Number(covered) * growth)) || 1n);
    }
    held.release();
  }
}

/** The key before the rows at a position, which is given as by `distanceOf`. */
function keyAt(set: number, distance: bigint, descending: boolean): RowKey {
  const base = descending ? -eraOf(-distance) : eraOf(distance);
  return { set, era: Number(base / ERA_SPAN), offset: Number(distance - base), member: 0 };
}
