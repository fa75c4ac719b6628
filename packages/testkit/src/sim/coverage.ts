import type { FaultKind } from "./faults/fault.ts";

/** The minimum number of faults of each kind per 100 seeds: half the usual number. */
const FAULT_FLOORS: Readonly<Record<FaultKind, number>> = {
  kill: 28,
  "power loss": 26,
  "power loss of all": 40,
  "clean restart": 18,
  pause: 25,
  partition: 50,
  "one-way partition": 50,
  "isolated node": 45,
  "small MTU": 40,
  "blocked port": 40,
  "reset connections": 50,
  "slow link": 39,
  "late answers": 40,
  "drop messages": 45,
  "duplicate messages": 38,
  "reorder messages": 42,
  "clock skew": 38,
  "clock jump": 41,
  "wrong clock at boot": 20,
  "wrong clocks at boot of all": 40,
  "slow disk": 37,
  "stalled disk": 41,
  "disk full in a transfer": 25,
  "disk full": 43,
  "write error": 30,
  "sync error": 20,
  "rotten log": 27,
  "rotten file": 9,
  "rotten store": 23,
  "empty disk": 23,
  "older copy": 11,
  "leader transfer": 37,
  "membership change": 11,
  "stale host names": 15,
  "swapped addresses": 10,
  flush: 25,
  "burst of senders": 30,
  "crash in background work": 380,
  "differing replica": 30,
  "node joins": 65,
  "node leaves": 40,
  "group moves": 50,
  "lost disk": 13,
  "voter lost in a split": 2,
  "answers lost in a split": 4,
};

export type Floors = Readonly<Record<string, number>>;

/**
 * The minimum number of each event per 100 seeds: half the usual number. A long run with fewer events tests less than
 * it claims, so it fails.
 */
export const DEFAULT_FLOORS: Floors = {
  ...Object.fromEntries(Object.entries(FAULT_FLOORS).map(([kind, floor]) => [`fault: ${kind}`, floor])),
  "write rejected by admission control": 100,
  "memtable flushed": 7500,
  "files compacted": 3000,
  "state digest confirmed": 20_000,
  "replicas compared": 1000,
  "log segment removed": 250,
  "crash as a log segment was removed": 35,
  "torn tail truncated": 30,
  "snapshot created": 200,
  "snapshot installed": 150,
  "crash as a snapshot was installed": 55,
  "catch-up from memory": 350,
  "catch-up from the log on disk": 300,
  "leader change": 1000,
  "leadership transferred": 15,
  "members changed": 50,
  "members changed through a joint configuration": 50,
  restart: 400,
  "damaged log recovered": 65,
  "data file repaired": 9,
  "all files of a node damaged": 20,
  "file damaged on two nodes": 25,
  "differing replica repaired": 15,
  "store rebuilt": 23,
  "disk nearly full": 85,
  "node ended by a disk error": 55,
  "stranger refused": 50,
  "older copy refused": 20,
  "node joined": 65,
  "removed node stopped": 38,
  "lost node replaced": 13,
  "replica deleted": 180,
  "group became quiescent": 2000,
  "machine that applies slowly": 20,
  "node of an earlier version": 20,
  "newer encoder used": 60,
  "write refused for lack of memory": 4500,
};

/** With fewer seeds, the counts depend too much on chance. */
const SEEDS_FOR_FLOORS = 100;

/** Counts events by name. */
export class Coverage {
  readonly #floors: Floors;
  readonly #counts = new Map<string, number>();

  constructor(floors = DEFAULT_FLOORS) {
    this.#floors = floors;
  }

  add(name: string, count = 1): void {
    if (count > 0) this.#counts.set(name, (this.#counts.get(name) ?? 0) + count);
  }

  merge(counts: Readonly<Record<string, number>>): void {
    for (const [name, count] of Object.entries(counts)) this.add(name, count);
  }

  get(name: string): number {
    return this.#counts.get(name) ?? 0;
  }

  toJSON(): Record<string, number> {
    return Object.fromEntries([...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  /** The minimum count for this many seeds. Undefined if there is none. */
  #floorOf(name: string, seeds: number): number | undefined {
    const perHundred = this.#floors[name];
    return perHundred === undefined || seeds < SEEDS_FOR_FLOORS ? undefined : Math.floor((perHundred * seeds) / 100);
  }

  /** Returns the events that are below their minimum for this many seeds. Empty if there are too few seeds to judge. */
  belowFloor(seeds: number): string[] {
    return Object.keys(this.#floors).filter((name) => this.get(name) < (this.#floorOf(name, seeds) ?? 0));
  }

  /** Formats each event with its count and its minimum. Adds a note if there are too few seeds to judge. */
  table(seeds: number): string {
    const names = [...new Set([...Object.keys(this.#floors), ...this.#counts.keys()])];
    const width = Math.max(...names.map((name) => name.length));
    const line = (name: string) => {
      const floor = this.#floorOf(name, seeds);
      const wanted = floor === undefined ? "" : `  (at least ${floor})`;
      return `${name.padEnd(width)} ${String(this.get(name)).padStart(9)}${wanted}`;
    };
    const lines = names.map(line);
    if (seeds < SEEDS_FOR_FLOORS)
      lines.push(`(minimum counts apply from ${SEEDS_FOR_FLOORS} seeds; this run has ${seeds})`);
    return lines.join("\n");
  }
}
