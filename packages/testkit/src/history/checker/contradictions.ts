import { firstWhere } from "@ringtide/common";
import { describeOperation, type Operation } from "../operation.ts";

/** A reason why no order of the operations is valid, with the operations that prove it. */
export interface Contradiction {
  readonly reason: string;
  readonly witnesses: readonly Operation[];
}

/** A written value with its write and its reads. */
interface Cluster {
  readonly value: number;
  readonly write: Operation;
  readonly reads: Operation[];
}

/**
 * A span in which the register certainly holds `value`. `from` has written or read the value by the start of the span;
 * `to` reads or writes it only after the end.
 */
interface Zone {
  readonly value: number;
  readonly fromNs: number;
  readonly from: Operation;
  readonly toNs: number;
  readonly to: Operation;
}

/**
 * Finds contradictions that need no search and have a one-sentence explanation. Undefined if there is none.
 *
 * For a history without deletes and without empty reads, this test is complete (Gibbons and Korach, "Testing shared
 * memories", section 4).
 */
export function findContradiction(history: readonly Operation[]): Contradiction | undefined {
  const clusters = new Map<number, Cluster>();
  for (const write of history)
    if (write.op === "write" && write.value !== null && write.ok !== false)
      clusters.set(write.value, { value: write.value, write, reads: [] });
  for (const read of history) {
    if (!isAnswered(read) || read.op !== "read" || read.value === null) continue;
    const cluster = clusters.get(read.value);
    if (cluster === undefined) return neverWritten(read, history);
    if (precedes(read, cluster.write)) return readBeforeItsWrite(read, cluster.write);
    cluster.reads.push(read);
  }
  const zones = zonesOf(clusters.values());
  return overlap(zones) ?? intruder(zones, clusters.values(), history) ?? lost(history);
}

function isAnswered(operation: Operation): operation is Operation & { readonly return: number } {
  return operation.return !== null && operation.ok !== false;
}

function precedes(first: Operation, second: Operation): boolean {
  return first.return !== null && first.return < second.call;
}

function neverWritten(read: Operation, history: readonly Operation[]): Contradiction {
  const refused = history.find(({ op, value }) => op === "write" && value === read.value);
  if (refused === undefined)
    return { reason: `${describeOperation(read)}, a value that nobody had asked to write by then`, witnesses: [read] };
  return {
    reason: `${describeOperation(read)}, written by an operation that was said to have had no effect`,
    witnesses: [refused, read],
  };
}

function readBeforeItsWrite(read: Operation, write: Operation): Contradiction {
  return {
    reason: `${describeOperation(read)} and has its answer before client ${write.client} asks to write it`,
    witnesses: [read, write],
  };
}

/** Returns the zones of all clusters that have one, sorted by start. */
function zonesOf(clusters: Iterable<Cluster>): Zone[] {
  const zones: Zone[] = [];
  for (const { value, write, reads } of clusters) {
    let from = write;
    let to = write;
    for (const read of reads) {
      if ((read.return ?? Number.POSITIVE_INFINITY) < (from.return ?? Number.POSITIVE_INFINITY)) from = read;
      if (read.call > to.call) to = read;
    }
    if (from.return !== null && from.return < to.call)
      zones.push({ value, fromNs: from.return, from, toNs: to.call, to });
  }
  return zones.sort((a, b) => a.fromNs - b.fromNs);
}

/**
 * Finds two overlapping zones, which would mean that the register held two values at once. The last reader of the
 * earlier zone saw its value after the other value had replaced it.
 */
function overlap(zones: readonly Zone[]): Contradiction | undefined {
  let longest: Zone | undefined;
  for (const zone of zones) {
    if (longest !== undefined && zone.fromNs < longest.toNs)
      return {
        reason: `stale read: ${describeOperation(longest.to)} after ${zone.value} had replaced it ('${describeOperation(zone.from)}')`,
        witnesses: [longest.from, zone.from, zone.to, longest.to],
      };
    if (longest === undefined || zone.toNs > longest.toNs) longest = zone;
  }
  return undefined;
}

/** An operation, and the span in which it certainly took effect. */
interface Happening {
  readonly operation: Operation;
  readonly fromNs: number;
  readonly toNs: number;
}

/** Finds a write of another value, a delete or an empty read that took effect within the zone of a value. */
function intruder(
  zones: readonly Zone[],
  clusters: Iterable<Cluster>,
  history: readonly Operation[],
): Contradiction | undefined {
  for (const { operation, fromNs, toNs } of happenings(clusters, history)) {
    const zone = zoneAround(zones, fromNs, toNs);
    if (zone === undefined) continue;
    return { reason: describeIntruder(operation, zone), witnesses: [zone.from, operation, zone.to] };
  }
  return undefined;
}

function describeIntruder(operation: Operation, { value, from, to }: Zone): string {
  const what = describeOperation(operation);
  if (operation.op === "read")
    return `${what} while ${value} was there, from '${describeOperation(from)}' to '${describeOperation(to)}'`;
  return `stale read: ${describeOperation(to)} after '${what}' had ${operation.op === "delete" ? "removed" : "replaced"} it`;
}

function* happenings(clusters: Iterable<Cluster>, history: readonly Operation[]): Generator<Happening> {
  for (const operation of history)
    if (isAnswered(operation) && operation.value === null)
      yield { operation, fromNs: operation.call, toNs: operation.return };
  for (const { write, reads } of clusters) {
    let fromNs = write.call;
    let toNs = write.return ?? Number.POSITIVE_INFINITY;
    for (const read of reads) {
      fromNs = Math.max(fromNs, read.call);
      toNs = Math.min(toNs, read.return ?? Number.POSITIVE_INFINITY);
    }
    if (fromNs <= toNs) yield { operation: write, fromNs, toNs };
  }
}

/** The zone that contains the whole span, if there is one. Zones do not overlap. */
function zoneAround(zones: readonly Zone[], fromNs: number, toNs: number): Zone | undefined {
  const zone = zones[countWhile(zones, (each) => each.fromNs < fromNs) - 1];
  return zone !== undefined && toNs < zone.toNs ? zone : undefined;
}

/** Finds an empty read after a value was written or read, with no delete that could have come in between. */
function lost(history: readonly Operation[]): Contradiction | undefined {
  const seen = history.filter(isAnswered).filter(({ value }) => value !== null);
  seen.sort((a, b) => a.return - b.return);
  const deletes = history.filter(({ op, ok }) => op === "delete" && ok !== false).sort((a, b) => a.call - b.call);
  /** For each delete: the latest time at which it or an earlier delete can have taken effect. */
  const lastEffects: number[] = [];
  for (const { return: returned } of deletes)
    lastEffects.push(Math.max(returned ?? Number.POSITIVE_INFINITY, lastEffects.at(-1) ?? 0));
  for (const read of history) {
    if (read.op !== "read" || read.value !== null || !isAnswered(read)) continue;
    const before = seen[countWhile(seen, (each) => each.return < read.call) - 1];
    const lastEffect = lastEffects[countWhile(deletes, (one) => one.call <= read.return) - 1] ?? -1;
    if (before === undefined || lastEffect >= before.call) continue;
    return {
      reason: `client ${read.client} reads nothing after ${describeOperation(before)}, and nobody deleted it`,
      witnesses: [before, read],
    };
  }
  return undefined;
}

/** Counts the leading items that satisfy the condition, by binary search. No later item may satisfy it. */
function countWhile<T>(items: readonly T[], condition: (item: T) => boolean): number {
  return firstWhere(0, items.length, (at) => !condition(items[at] as T));
}
