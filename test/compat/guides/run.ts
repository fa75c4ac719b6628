import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { parseArgs } from "node:util";
import { runCommand } from "../../robustness/support/arguments.ts";
import { atExit } from "../../robustness/support/at-exit.ts";
import { outage, Trial } from "./checks.ts";
import { fetchWith, isOnPath } from "./kits.ts";
import { checkReaders, READERS, type Reader } from "./readers.ts";
import { SENDERS, type Sender } from "./senders.ts";
import { Site } from "./site.ts";

const ALL = [...READERS, ...SENDERS];

const USAGE = `Usage: npm run test:compat:guides -- [--only NAME]... [--reading] [--required]

Runs the examples of the manual with the real programs, against a three-node cluster with passwords.

  --only NAME  one check: ${ALL.map(({ name }) => name).join(", ")}
  --reading    only the checks that read with InfluxQL
  --required   fail instead of skipping a check whose programs are missing

Exit code 1 if a check failed; 2 if the checks could not run.`;

/** Runs a command in a network namespace that has only loopback. */
const ISOLATED = ["--net", "--map-root-user", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];

runCommand(async () => {
  const { values } = parseArgs({
    options: {
      only: { type: "string", multiple: true },
      reading: { type: "boolean", default: false },
      required: { type: "boolean", default: false },
      /** Set by this program when it runs itself in the namespace. */
      isolated: { type: "boolean", default: false },
      help: { type: "boolean" },
    },
  });
  if (values.help === true) return console.log(USAGE);
  const unknown = values.only?.find((only) => !ALL.some(({ name }) => name === only));
  if (unknown !== undefined) throw new Error(`There is no check '${unknown}'.\n${USAGE}`);
  const wanted = (values.reading ? READERS : ALL).filter(({ name }) => values.only?.includes(name) ?? true);
  if (values.isolated) return await check(wanted);

  const canIsolate = spawnSync("unshare", [...ISOLATED, "true"]).status === 0;
  const checks = wanted.filter(({ name, needs }) => {
    const missing = needs.filter((tool) => (tool === "unshare" ? !canIsolate : !isOnPath(tool)));
    if (missing.length === 0) return true;
    if (values.required) throw new Error(`${name} needs ${missing.join(" and ")}`);
    console.log(`SKIPPED ${name}: it needs ${missing.join(" and ")}`);
    return false;
  });
  if (checks.length === 0) throw new Error("No check can run.");
  await fetchWith(new Set(checks.flatMap(({ needs }) => needs)));
  if (!canIsolate) return await check(checks);
  const self = [process.execPath, import.meta.filename, "--isolated", ...checks.map(({ name }) => `--only=${name}`)];
  const child = spawn("unshare", [...ISOLATED, ...self], { stdio: "inherit" });
  atExit(() => child.kill());
  process.exitCode = (await once(child, "close"))[0] ?? 2;
});

async function check(checks: readonly (Sender | Reader)[]): Promise<void> {
  const site = await Site.start();
  const readers = checks.filter((each) => "read" in each);
  const senders = checks.filter((each) => "start" in each);
  // The readers expect only their own rows.
  if (readers.length > 0) await checkReaders(site, readers);
  if (senders.length > 0) await checkSenders(site, senders);
}

async function checkSenders(site: Site, senders: readonly Sender[]): Promise<void> {
  const trials = senders.map((sender) => new Trial(sender, site));
  for (const trial of trials) {
    await trial.writes();
    await trial.movesOnAfterBadValue();
  }
  if (trials.some(({ hasFailed }) => !hasFailed)) await outage(site, trials);
  const failed = trials.filter(({ hasFailed }) => hasFailed).length;
  console.log(`\n${trials.length - failed} of ${trials.length} senders passed`);
  if (failed > 0) process.exitCode = 1;
}
