/**
 * Measures what 20 open overviews of the web console cost the nodes. It alternates between phases with and without
 * them: under steady writes, for the ratio of CPU time per row, and on the idle cluster, for the absolute cost.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@ringtide/client";
import { range, rangeText } from "../support/figures.ts";
import { SteadyWriter } from "../support/steady-writer.ts";
import { benchArguments, openTarget } from "../support/target.ts";
import { type Pair, runBoth } from "../support/turns.ts";
import { cpuMsOfAll } from "../support/usage.ts";

const OVERVIEWS = 20;
const MAX_RATIO = 1.05;
/** The pause of the page after each response. */
const POLL_MS = { session: 5000, cluster: 3000, history: 10_000, usage: 15_000 };
const HEADERS = { "ringtide-console": "1", "content-type": "application/json" };
const USER = { user: "viewer", password: "a long password" };

const args = benchArguments();
if (args.connect !== undefined) throw new Error("this benchmark must start its own cluster: omit --connect");
const phaseMs = Number(args.seconds) * 1000;
const turns = Number(args.repetitions);

interface Viewer {
  readonly url: string;
  readonly cookie: string;
}

async function logIn(url: string): Promise<Viewer> {
  const response = await fetch(`${url}/login`, { method: "POST", headers: HEADERS, body: JSON.stringify(USER) });
  if (!response.ok) throw new Error(`the login failed: ${await response.text()}`);
  return { url, cookie: response.headers.getSetCookie()[0]?.split(";")[0] ?? "" };
}

/** Polls for one phase. The viewers are spread evenly over each interval, which lets them share the least. */
async function watch(viewers: readonly Viewer[]): Promise<void> {
  const endMs = performance.now() + phaseMs;
  const poll = async ({ url, cookie }: Viewer, name: string, pauseMs: number, firstMs: number) => {
    for (let waitMs = firstMs; performance.now() + waitMs < endMs; waitMs = pauseMs) {
      await sleep(waitMs);
      const response = await fetch(`${url}/${name}`, { headers: { ...HEADERS, cookie } });
      const text = await response.text();
      if (!response.ok) throw new Error(`${name} failed: ${text}`);
    }
  };
  const polls = viewers.flatMap((viewer, i) =>
    Object.entries(POLL_MS).map(([name, pauseMs]) => poll(viewer, name, pauseMs, (pauseMs * i) / viewers.length)),
  );
  await Promise.all([sleep(phaseMs), ...polls]);
}

const target = await openTarget(args);
try {
  const pids = target.nodes.map(({ pid }) => pid);
  const root = await connect({ addresses: target.addresses });
  await root.execute(`CREATE USER ${USER.user} '${USER.password}'`);
  await root.execute(`GRANT USER ${USER.user} PRIVILEGES MONITOR ON root`);
  await root.close();
  const viewers: Viewer[] = [];
  for (let i = 0; i < OVERVIEWS; i++)
    viewers.push(await logIn(`http://${target.nodes[i % target.nodes.length]?.http}/console`));
  const sides = { ours: viewers, theirs: [] };

  /** Returns the CPU milliseconds of all nodes in one phase, per unit of `progress`. */
  const cpuMsPer = (progress: () => number) => async (watching: readonly Viewer[]) => {
    const [cpuMs, before] = [cpuMsOfAll(pids), progress()];
    await watch(watching);
    return (cpuMsOfAll(pids) - cpuMs) / (progress() - before);
  };

  const writer = await SteadyWriter.start(target.addresses);
  const startedMs = performance.now();
  await watch(viewers); // warm-up
  const perPoint = cpuMsPer(() => writer.points);
  const loaded: Pair<number>[] = [];
  for (let turn = 0; turn < turns; turn++) loaded.push(await runBoth(turn, sides, perPoint));
  const { rowsPerSecond } = writer.between(startedMs, performance.now());
  await writer.end();
  const perSecond = cpuMsPer(() => performance.now() / 1000);
  const idle = await runBoth(1, sides, perSecond);

  const ratios = loaded.map(({ ours, theirs }) => ours / theirs);
  console.log(`${turns} rounds of 2 x ${args.seconds} s, ${rowsPerSecond} rows/s from four clients`);
  console.log(
    `CPU time per row with ${OVERVIEWS} overviews, relative to none (min / median / max): ${rangeText(ratios)}`,
  );
  console.log(`CPU ms/s of all nodes without writes: ${idle.ours.toFixed(1)} with, ${idle.theirs.toFixed(1)} without`);
  if (args.json) console.log(JSON.stringify({ ...target.header, rowsPerSecond, ratio: range(ratios), idle }));
  if (range(ratios).median > MAX_RATIO) {
    console.log(`the median is above the limit of ${MAX_RATIO}`);
    process.exitCode = 1;
  }
} finally {
  await target.end();
}
