import type { Insert } from "./data.ts";
import type { Digest } from "./digest.ts";
import type { FleetQuery, Question } from "./queries.ts";

/** The number and the sum of a field's points. */
export interface Totals {
  readonly count: number;
  readonly sum: number;
}

/** Converts a row that has a count and a sum for each field. */
export function pairTotals(cells: readonly unknown[]): Totals[] {
  return Array.from({ length: cells.length / 2 }, (_, i) => ({
    count: Number(cells[2 * i]),
    sum: Number(cells[2 * i + 1]),
  }));
}

/** A running database in the fleet benchmark. */
export interface System {
  readonly title: string;
  /** `cluster` is this build with another number of nodes than the first system. */
  readonly role: "own" | "cluster" | "release" | "peer";
  readonly pids: readonly number[];
  readonly dataDirectories: readonly string[];
  write(insert: Insert): Promise<unknown>;
  untilInFiles(): Promise<void>;
  /** Waits until acknowledged rows are readable, without a flush if possible. */
  untilReadable(): Promise<unknown>;
  /** How long after `untilReadable` a cache may still hide a new host. */
  readonly newHostDelayMs?: number;
  /** Sets a TTL that now hides the rows before this time. No peer has a TTL for single rows. */
  readonly expireBefore?: (timeMs: number) => Promise<unknown>;
  knows(query: FleetQuery): boolean;
  /** Resolves when the whole result has arrived. The returned function computes its digest. */
  ask(question: Question): Promise<() => Digest>;
  /** Runs SHOW TAG VALUES. The returned function extracts the names of the hosts. */
  readonly listHosts?: () => Promise<() => readonly string[]>;
}
