import type { FaultKind } from "./faults/fault.ts";

/** The minimum number of faults of each kind per 100 seeds: half the usual number. */
const FAULT_FLOORS: Readonly<Record<FaultKind, number>> = {
  kill: 30,
  "power loss": 40,
  "power loss of all": 70,
  "clean restart": 30,
  pause: 40,
  partition: 50,
  "one-way partition": 50,
  "isolated node": 45,
  "reset connections": 50,
  "slow link": 65,
  "late answers": 40,
  "drop messages": 45,
  "duplicate messages": 70,
  "reorder messages": 70,
  "clock skew": 75,
  "clock jump": 60,
  "slow disk": 50,
  "stalled disk": 70,
  "disk full": 75,
  "write error": 30,
  "sync error": 30,
  "rotten log": 40,
  "rotten file": 11,
  "rotten store": 23,
  "empty disk": 35,
  "older copy": 20,
  "leader transfer": 60,
  "membership change": 20,
  flush: 50,
  "crash in background work": 380,
  "differing replica": 30,
  "node joins": 65,
  "node leaves": 40,
  "group moves": 50,
  "lost disk": 20,
  "voter lost in a split": 2,
  "answers lost in a split": 4,
};

type Floors = Readonly<Record<string, number>>;

/**
 * The minimum number of each event per 100 seeds: half the usual number. A long run with fewer events tests less than
 * it claims, so it fails.
 */
const FLOORS: Floors = {
  ...Object.fromEntries(Object.entries(FAULT_FLOORS).map(([kind, floor]) => [`fault: ${kind}`, floor])),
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
  "stranger refused": 100,
  "older copy refused": 20,
  "node joined": 65,
  "removed node stopped": 38,
  "lost node replaced": 20,
  "replica deleted": 180,
  "group became quiescent": 2000,
  "machine that applies slowly": 20,
  "node of an earlier version": 20,
  "newer encoder used": 60,
  "write refused for lack of memory": 4500,
};

/** The minimums for `--sync`. */
export const SYNC_FLOORS: Floors = {
  "range sent": 1300,
  "range sent ahead": 140,
  "point corrected at the target": 1300,
  "sender killed": 600,
  "link cut": 280,
};

/** The minimums for `--export`. */
export const EXPORT_FLOORS: Floors = {
  commit: 2500,
  "file replaced": 950,
  "answer of the store lost": 270,
  "collector killed": 320,
  "SyncTool killed": 330,
  "SyncTool paused": 220,
  "group that has split": 110,
};

/** The minimums for `--backup`. */
export const BACKUP_FLOORS: Floors = {
  "backup created": 1100,
  "backup removed": 800,
  "backup restored": 95,
  "restore cut off": 30,
  "group retried": 180,
  "group that has split": 180,
  "pruning ran during a backup": 260,
  "freed number taken": 2,
  "program killed": 280,
  "program paused": 450,
};

/** The minimums for `--continuous`. */
export const CONTINUOUS_FLOORS: Floors = {
  "window compared": 60_000,
  assignment: 800,
  kill: 100,
  partition: 50,
  "leader transfer": 100,
  "clock jump": 200,
  "pause before the write of a run": 60,
  "late write refused": 15,
};

/** The minimums for `--alerts`. */
export const ALERTS_FLOORS: Floors = {
  "episode compared": 1200,
  "spike during a failover": 30,
  kill: 30,
  partition: 20,
  "rejected request": 100,
  "lost response": 40,
  "hanging request": 40,
  "late commit refused": 8,
  "busy node": 8,
  "shutdown of an hour": 8,
};

/** The minimums for `--reads`. */
export const READS_FLOORS: Floors = {
  pause: 90,
  "isolated node": 35,
  "majority lost": 50,
  "read at a paused node": 90,
  "read of LAST": 5500,
  "read resumed": 20,
  "read of meta state": 8500,
  fallback: 2500,
  "fallback with the write within reach": 1400,
};

/** The minimums for `--expiry`. */
export const EXPIRY_FLOORS: Floors = {
  "series compared": 2000,
  "aggregates compared": 600,
  "TTL changed": 500,
  "compaction: tier": 200,
  "compaction: expired": 200,
  "compaction: deleted": 10,
  "compaction: late_rows": 50,
  "compaction: deletions": 20,
};

/** The minimums for `--availability`. */
export const AVAILABILITY_FLOORS: Floors = {
  call: 50_000,
  "fault in an idle cluster": 10,
  "replication factor raised": 8,
  "doctor while callers fail": 50,
  "tolerable nodes lost": 10,
};

/** The minimums for `--series`. */
export const SERIES_FLOORS: Floors = {
  "live row read": 3500,
  "series expired": 1500,
  "new series rejected": 300,
};

/** The minimums for `--fence`. */
export const FENCE_FLOORS: Floors = {
  "power loss": 15,
  partition: 15,
  pause: 15,
  "older cluster version": 20,
  "survivors lost power": 25,
  "returned to another survivor": 20,
  "group recreated": 5,
};

/** The minimums for `--heal`. */
export const HEAL_FLOORS: Floors = {
  "two nodes die": 10,
  "the target of a move dies": 10,
  "a node keeps failing": 10,
};

/** The minimums for `--growth`. */
export const GROWTH_FLOORS: Floors = {
  "split by size": 100,
  "split by size postponed": 30,
};

/** The minimums for `--batches`. */
export const BATCHES_FLOORS: Floors = {
  "batch with ids applied": 30_000,
  "batch with ids behind a split": 330,
  "narrow batch applied": 29_000,
  "device deleted": 700,
  "series widened": 100,
  "series expired": 2200,
  "group that has split": 200,
  "leader transfer": 110,
  "leader elected before a deletion was applied": 50,
};

export const DISKS_FLOORS: Floors = {
  "replica moved to another disk": 80,
  "crash in a move": 50,
  "automatic move": 15,
  "disk added": 40,
  "disk lost": 30,
  "unmounted disk refused": 30,
  "low disk relieved": 10,
  "replica split": 50,
};

/** The minimums for `--repair`. */
export const REPAIR_FLOORS: Floors = {
  "healed automatically": 30,
  "healed by a command": 15,
  "loss accepted": 5,
};

/** The minimums for `--scans`. */
export const SCANS_FLOORS: Floors = {
  "aggregate checked": 3000,
  "whole writes checked": 2000,
  "task ended before an earlier one": 3000,
  "task cancelled in the queue": 200,
  "thread died": 100,
  "damage found by a task": 30,
};

/** The minimums for `--undo`. */
export const UNDO_FLOORS: Floors = {
  "UNDO succeeded": 400,
  "UNDO repeated": 150,
  "UNDO failed: UNDO_INCOMPLETE": 50,
  "INTO compared": 100,
  "statement beside an UNDO": 800,
  "point restored": 3000,
  "point superseded": 5000,
  "point covered": 1000,
  "point with one allowed result": 250_000,
  "deletion: points": 300,
  "deletion: series": 100,
  "deletion: points by tag": 100,
  "deletion: series by tag": 40,
  "deletion: database": 40,
  "deletion: template": 60,
  "deletion: TTL": 50,
  "crash around a checkpoint": 30,
  "copy of the trash unreadable": 100,
  "group that has split": 40,
  "disk full": 5,
  "wrong clock": 8,
  "sync target compared": 15,
  "export compared": 15,
};

/** With fewer seeds, the counts depend too much on chance. */
const SEEDS_FOR_FLOORS = 100;

/** Counts events by name. */
export class Coverage {
  readonly #floors: Floors;
  readonly #counts = new Map<string, number>();

  constructor(floors = FLOORS) {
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
