import { flushCompileCache } from "node:module";
import { createDigest } from "@ringtide/tsfile";
import { exitUnlessApplied } from "../mutations/register.ts";
import { runAlertsSeed } from "./alerts/run-alerts-seed.ts";
import { runAvailabilitySeed } from "./availability/run-availability-seed.ts";
import { runBackupSeed } from "./backup/run-backup-seed.ts";
import { runBatchesSeed } from "./batches/run-batches-seed.ts";
import { runContinuousSeed } from "./continuous/run-continuous-seed.ts";
import { runDisksSeed } from "./disks/run-disks-seed.ts";
import { runExpirySeed } from "./expiry/run-expiry-seed.ts";
import { runExportSeed } from "./export/run-export-seed.ts";
import { runFenceSeed } from "./fence/run-fence-seed.ts";
import { runGrowthSeed } from "./growth/run-growth-seed.ts";
import { runHealSeed } from "./heal/run-heal-seed.ts";
import { dropLeftListeners, rememberListeners } from "./left-listeners.ts";
import { runReadsSeed } from "./reads/run-reads-seed.ts";
import { runRepairSeed } from "./repair/run-repair-seed.ts";
import { runSeed, type SeedOptions, type SeedResult } from "./run-seed.ts";
import { runScansSeed } from "./scans/run-scans-seed.ts";
import type { Scenario } from "./scenarios.ts";
import { runSeriesSeed } from "./series/run-series-seed.ts";
import { runSyncSeed } from "./sync/run-sync-seed.ts";
import { runUndoSeed } from "./undo/run-undo-seed.ts";

const SCENARIOS: Readonly<Record<Scenario, (seed: number, options: SeedOptions) => Promise<SeedResult>>> = {
  cluster: runSeed,
  compare: (seed, options) => runSeed(seed, { ...options, alwaysCompares: true }),
  availability: runAvailabilitySeed,
  sync: runSyncSeed,
  export: runExportSeed,
  backup: runBackupSeed,
  alerts: runAlertsSeed,
  continuous: runContinuousSeed,
  repair: runRepairSeed,
  reads: runReadsSeed,
  expiry: runExpirySeed,
  series: runSeriesSeed,
  disks: runDisksSeed,
  fence: runFenceSeed,
  heal: runHealSeed,
  batches: runBatchesSeed,
  growth: runGrowthSeed,
  scans: runScansSeed,
  undo: runUndoSeed,
};

const isTraced = process.argv.includes("--trace");
const run = SCENARIOS[process.argv[2] as Scenario];
// The reader of the trace has closed the pipe.
process.stdout.on("error", () => process.exit());

/** Runs the seeds that the parent process sends, one after the other, and sends back their results. */
async function serve(): Promise<void> {
  exitUnlessApplied();
  // This process ends by SIGKILL, so the next one would have to compile everything again.
  flushCompileCache();
  rememberListeners();
  // Load this code now: within a seed, it would arrive at a time that depends on the real machine.
  await createDigest();
  // Simulated nodes refuse many requests, and stacks are expensive. A trace of the seed shows them.
  if (!isTraced) Error.stackTraceLimit = 0;
  process.on("unhandledRejection", (error) => {
    const message = error instanceof Error ? `${error.message}\n${error.stack}` : String(error);
    process.send?.({ unhandled: message });
  });
  process.on("message", (seed: number) => {
    run(seed, isTraced ? { trace: (line) => process.stdout.write(`${line}\n`) } : {}).then(
      (result) => {
        dropLeftListeners();
        process.send?.({ result });
      },
      (error: unknown) => process.send?.({ unhandled: String(error) }),
    );
  });
  process.send?.({ ready: true });
}

await serve();
