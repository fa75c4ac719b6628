import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { numberOf, readArguments, runCommand } from "./support/arguments.ts";
import { lacks } from "./support/capabilities.ts";
import { Journal } from "./support/soak/journal.ts";
import { soak } from "./support/soak/run.ts";
import { pythonWithoutSpark } from "./support/table-readers.ts";

const USAGE = `Usage: npm run robustness -- soak [--minutes N] [--seed N]

Five nodes with passwords and TLS take line protocol, MQTT and tablets. Dashboards, alerts, continuous queries, a TTL,
a subscriber, sync, export and backups run. Nodes are killed, paused, silenced, cut off, flooded, added and removed. All of
them lose power and return with wrong clocks. The SyncTool and the sync target restart, the default policy changes, tokens
and the secret are replaced, backlogs arrive late, and deletions are made and undone. The cluster, the results of the
continuous queries, the subscriber's copy, the sync target, the export and a restored backup must equal a model, point by point.
Memory, open files and the Raft log must level off. Needs Linux, root, iproute2, and Python with venv.
Exit code 1 if a check fails; 2 if the test could not run. Logs, samples and data are then kept.`;

/** A shorter run has no time for an alert to fire and resolve, or for points to expire. */
const MIN_MINUTES = 2;

runCommand(async () => {
  const args = readArguments(USAGE, {
    minutes: {
      value: "N",
      help: "duration of the rounds of faults (default: 60); longer if a fault or activity is still missing",
    },
    seed: { value: "N", help: "random seed (default: random)" },
    keep: { help: "keep logs, samples and data also if the run passes" },
  });
  if (args === undefined) return;
  const minutes = numberOf(args.values["minutes"], 60, "minutes");
  if (minutes < MIN_MINUTES) throw new Error(`--minutes must be at least ${MIN_MINUTES}`);
  const seed = numberOf(args.values["seed"], 1 + Math.floor(Math.random() * 1e6), "seed");
  const reason = lacks("namespaces");
  if (reason !== undefined) throw new Error(`the soak test cannot run: ${reason}`);
  pythonWithoutSpark();

  const directory = mkdtempSync(join(tmpdir(), "ringtide-soak-"));
  console.log(`seed ${seed}, ${minutes} minutes, pid ${process.pid}, in ${directory}`);
  const journal = new Journal(join(directory, "journal.log"));
  await soak({ runMs: minutes * 60_000, seed, settings: args.settings, directory, journal });

  const { counts, problems } = journal;
  for (const [activity, count] of Object.entries(counts)) console.log(`${String(count).padStart(9)}  ${activity}`);
  for (const problem of problems) console.log(`PROBLEM: ${problem}`);
  const hasPassed = problems.length === 0;
  if (hasPassed && !args.switches.has("keep")) rmSync(directory, { recursive: true });
  else console.log(`logs, samples and data are in ${directory}`);
  console.log(`seed ${seed} ${hasPassed ? "passed" : "FAILED"}`);
  if (args.isJson) console.log(JSON.stringify({ seed, minutes, counts, problems }));
  if (!hasPassed) process.exitCode = 1;
});
