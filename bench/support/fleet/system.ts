import type { Insert } from "./data.ts";
import type { Digest } from "./digest.ts";
import type { FleetQuery, Question } from "./queries.ts";

/** A running database in the fleet benchmark. */
export interface System {
  readonly title: string;
  readonly pids: readonly number[];
  /** Called before the first insert. */
  prepare?(): Promise<unknown>;
  write(insert: Insert): Promise<unknown>;
  untilInFiles(): Promise<void>;
  knows(query: FleetQuery): boolean;
  /** Resolves when the whole result has arrived. The returned function computes its digest. */
  ask(question: Question): Promise<() => Digest>;
  /** Runs SHOW TAG VALUES. The returned function extracts the names of the hosts. */
  readonly listHosts?: () => Promise<() => readonly string[]>;
}
