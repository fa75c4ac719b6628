/** Prints a combined CPU profile of all three nodes during ingest. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stopCluster } from "@ringtide/cli";
import { addProfile, type CpuProfile, nowMicros, printShares, type Spent } from "../support/cpu-profile.ts";
import { generate, Loader } from "../support/load.ts";
import { benchArguments, openTarget } from "../support/target.ts";
import { loadAverage } from "../support/usage.ts";

const WARM_UP_MS = 8000;

const args = benchArguments();

async function ingest(addresses: readonly string[], measureMs: number): Promise<readonly [from: number, to: number]> {
  const loader = await Loader.open("ingest", generate(), addresses);
  loader.isRaw = args.raw;
  if (args.rate !== undefined) loader.pointsPerSecond = Number(args.rate) * 1e6;
  const beganMs = performance.now();
  let from = 0;
  loader.goOn = () => {
    const elapsedMs = performance.now() - beganMs;
    if (from === 0 && elapsedMs > WARM_UP_MS) from = nowMicros();
    return elapsedMs < WARM_UP_MS + measureMs;
  };
  for (let pass = 0; loader.goOn(); pass++) await loader.pass(pass);
  const to = nowMicros();
  await loader.close();
  return [from, to];
}

async function run(): Promise<void> {
  if (args.connect !== undefined) throw new Error("this benchmark must start its own cluster: omit --connect");
  // The nodes inherit this variable. A process writes its profile only when it exits normally.
  const profiles = mkdtempSync(join(tmpdir(), "ringtide-profiles-"));
  process.env["NODE_OPTIONS"] = `--cpu-prof --cpu-prof-dir=${profiles}`;
  const target = await openTarget(args);
  try {
    const [from, to] = await ingest(target.addresses, Number(args.seconds) * 1000);
    await stopCluster(target.directory as string);
    const spent: Spent = { byPart: new Map(), byFunction: new Map() };
    for (const name of readdirSync(profiles))
      addProfile(spent, JSON.parse(readFileSync(join(profiles, name), "utf8")) as CpuProfile, from, to);
    const shares = printShares(spent);
    console.log(`machine load at the end ${loadAverage()}`);
    if (args.json) console.log(JSON.stringify({ ...target.header, ...shares }));
  } finally {
    await target.end();
    rmSync(profiles, { recursive: true, force: true });
  }
}

await run();
