import { DEFAULT_FLOORS, type Floors } from "./coverage.ts";
import type { RunScenario } from "./run-seed.ts";

export interface Scenario {
  /** Also the flag that selects it. */
  readonly name: string;
  readonly description: string;
  /** Loads the code on demand: it imports the whole server, which only the worker processes need. */
  readonly load: () => Promise<RunScenario>;
  /** The minimum count of each event per 100 seeds. */
  readonly floors: Floors;
}

/** Everything that `npm run sim` can simulate. The first is the default. */
export const SCENARIOS = [
  {
    name: "cluster",
    description: "inject faults of every kind, and check that the history is linearizable (default)",
    load: async () => (await import("./default-scenario.ts")).runDefault,
    floors: DEFAULT_FLOORS,
  },
  {
    name: "availability",
    description: "hold one fault, and check that callers are served meanwhile",
    load: async () => (await import("./availability/scenario.ts")).runAvailability,
    floors: {
      call: 50_000,
      "fault in an idle cluster": 10,
      "replication factor raised": 8,
      "doctor while callers fail": 50,
      "tolerable nodes lost": 10,
    },
  },
  {
    name: "sync",
    description: "simulate sync from one cluster to another",
    load: async () => (await import("./sync/scenario.ts")).runSync,
    floors: {
      "range sent": 1300,
      "range sent ahead": 140,
      "point corrected at the target": 1300,
      "sender killed": 600,
      "link cut": 280,
    },
  },
  {
    name: "compare",
    description: "compare replicas continuously in every seed",
    load: async () => (await import("./default-scenario.ts")).runCompare,
    floors: DEFAULT_FLOORS,
  },
  {
    name: "repair",
    description: "enumerate the faults of three replicas, and crash nodes during the repair",
    load: async () => (await import("./repair/scenario.ts")).runRepair,
    floors: {
      "healed automatically": 30,
      "healed by a command": 15,
      "loss accepted": 5,
    },
  },
  {
    name: "export",
    description: "simulate an export to tables",
    load: async () => (await import("./export/scenario.ts")).runExport,
    floors: {
      commit: 2500,
      "file replaced": 950,
      "answer of the store lost": 270,
      "collector killed": 320,
      "SyncTool killed": 330,
      "SyncTool paused": 220,
      "group that has split": 110,
    },
  },
  {
    name: "backup",
    description: "simulate creating, pruning and restoring backups",
    load: async () => (await import("./backup/scenario.ts")).runBackup,
    floors: {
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
    },
  },
  {
    name: "continuous",
    description: "simulate continuous queries",
    load: async () => (await import("./continuous/scenario.ts")).runContinuous,
    floors: {
      "window compared": 60_000,
      assignment: 800,
      kill: 100,
      partition: 50,
      "leader transfer": 100,
      "clock jump": 200,
      "pause before the write of a run": 60,
      "late write refused": 15,
    },
  },
  {
    name: "alerts",
    description: "simulate alert rules and their receivers",
    load: async () => (await import("./alerts/scenario.ts")).runAlerts,
    floors: {
      "episode compared": 1200,
      "episode with FOR compared": 270,
      "history row compared": 2000,
      "episode within a pause": 30,
      "episode announced after its pause": 100,
      "rule paused": 100,
      "instance paused": 100,
      "pause ended by RESUME": 60,
      "rule replaced: unchanged": 80,
      "rule replaced: limit": 14,
      "rule replaced: labels": 14,
      "hot reading fired": 400,
      "out-of-order reading fired": 10,
      "backlog during a failover": 30,
      "episode from late points": 30,
      "early reading reported": 110,
      "punctual device not reported": 12,
      "sparse sender completed FOR": 6,
      "earlier reading sent after a pause began": 3,
      "spike during a failover": 30,
      kill: 30,
      partition: 20,
      "rejected request": 100,
      "lost response": 40,
      "hanging request": 40,
      "late commit refused": 8,
      "busy node": 8,
      "shutdown of an hour": 8,
    },
  },
  {
    name: "reads",
    description: "simulate reads at the default consistency level",
    load: async () => (await import("./reads/scenario.ts")).runReads,
    floors: {
      pause: 90,
      "isolated node": 35,
      "majority lost": 50,
      "read at a paused node": 90,
      "read of LAST": 5500,
      "read resumed": 20,
      "read of meta state": 8500,
      fallback: 2500,
      "fallback with the write within reach": 1400,
    },
  },
  {
    name: "expiry",
    description: "simulate late rows, deletions and changing TTLs",
    load: async () => (await import("./expiry/scenario.ts")).runExpiry,
    floors: {
      "series compared": 2000,
      "aggregates compared": 600,
      "TTL changed": 500,
      "compaction: tier": 200,
      "compaction: expired": 200,
      "compaction: deleted": 10,
      "compaction: late_rows": 50,
      "compaction: deletions": 20,
    },
  },
  {
    name: "series",
    description: "simulate series that expire, and max_series",
    load: async () => (await import("./series/scenario.ts")).runSeries,
    floors: {
      "live row read": 3500,
      "series expired": 1500,
      "new series rejected": 300,
    },
  },
  {
    name: "disks",
    description: "simulate nodes with several disks",
    load: async () => (await import("./disks/scenario.ts")).runDisks,
    floors: {
      "replica moved to another disk": 80,
      "crash in a move": 50,
      "automatic move": 15,
      "disk added": 40,
      "disk lost": 30,
      "unmounted disk refused": 30,
      "low disk relieved": 10,
      "replica split": 50,
    },
  },
  {
    name: "fence",
    description: "simulate lost nodes that return after force-quorum",
    load: async () => (await import("./fence/scenario.ts")).runFence,
    floors: {
      "power loss": 15,
      partition: 15,
      pause: 15,
      "older cluster version": 20,
      "survivors lost power": 25,
      "returned to another survivor": 20,
      "group recreated": 5,
    },
  },
  {
    name: "secret",
    description: "simulate the upgrade from 0.6.0 and rotations of the cluster secret",
    load: async () => (await import("./secret/scenario.ts")).runSecret,
    floors: {
      "upgrade with a secret": 15,
      "upgrade without a secret": 15,
      rotation: 100,
      "rotation during another": 30,
      "crash between the steps": 60,
      "join between the steps": 30,
      "earlier secret refused": 500,
    },
  },
  {
    name: "heal",
    description: "simulate dead nodes, maintenance, and nodes that come and go",
    load: async () => (await import("./heal/scenario.ts")).runHeal,
    floors: {
      "two nodes die": 10,
      "the target of a move dies": 10,
      "a node keeps failing": 10,
    },
  },
  {
    name: "growth",
    description: "simulate groups that split by size",
    load: async () => (await import("./growth/scenario.ts")).runGrowth,
    floors: {
      "split by size": 100,
      "split by size postponed": 30,
    },
  },
  {
    name: "batches",
    description: "simulate row batches among deletions, expiry, splits and elections",
    load: async () => (await import("./batches/scenario.ts")).runBatches,
    floors: {
      "batch with ids applied": 30_000,
      "batch with ids behind a split": 330,
      "narrow batch applied": 29_000,
      "device deleted": 700,
      "series widened": 100,
      "series expired": 2200,
      "group that has split": 200,
      "leader transfer": 110,
      "leader elected before a deletion was applied": 50,
    },
  },
  {
    name: "scans",
    description: "simulate aggregates on worker threads",
    load: async () => (await import("./scans/scenario.ts")).runScans,
    floors: {
      "aggregate checked": 3000,
      "whole writes checked": 2000,
      "task ended before an earlier one": 3000,
      "task cancelled in the queue": 200,
      "thread died": 100,
      "damage found by a task": 30,
    },
  },
  {
    name: "undo",
    description: "simulate deletions and UNDO DELETION",
    load: async () => (await import("./undo/scenario.ts")).runUndo,
    floors: {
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
      "deletion: points by value": 50,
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
    },
  },
] as const satisfies readonly Scenario[];

export type ScenarioName = (typeof SCENARIOS)[number]["name"];

export function scenarioNamed(name: string = SCENARIOS[0].name): Scenario {
  const scenario = SCENARIOS.find((one) => one.name === name);
  if (scenario === undefined) throw new Error(`there is no scenario ${name}`);
  return scenario;
}
