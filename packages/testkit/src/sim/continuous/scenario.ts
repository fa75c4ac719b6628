import type { Session } from "@ringtide/client";
import { sleep } from "@ringtide/common";
import { EPOCH_MS } from "../../ports/sim-clock.ts";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { FaultKind } from "../faults/fault.ts";
import {
  joinCluster,
  type PlainFaultsOptions,
  plainNemesis,
  RECOVERY_LIMIT_MS,
  settle,
  splitGroups,
  untilNewestVersion,
} from "../plain-cluster.ts";
import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { drawBlockRows } from "../sim-config.ts";
import { RunnerFaults } from "./runner-faults.ts";
import { DEVICES, SourceModel, WINDOW_MS, windowAt } from "./source-model.ts";

const FAULTS_MS = 60_000;
const LIMIT_MS = 120_000;
/** Nodes join and leave in every n-th seed. */
const ELASTIC_EVERY = 3;
const KINDS: readonly FaultKind[] = [
  ...(["kill", "kill", "kill", "power loss", "power loss of all", "clean restart", "pause"] as const),
  ...(["partition", "one-way partition", "isolated node", "reset connections", "slow link"] as const),
  ...(["leader transfer", "leader transfer"] as const),
];

/** Each query writes the sums of `root.SOURCE.*` to `root.NAME.*`, and reads each window in `windows` runs. */
const QUERIES = [
  { name: "whole", source: "known", windows: 1, policy: "BLOCKED" },
  { name: "once", source: "live", windows: 1, policy: "BLOCKED" },
  { name: "again", source: "live", windows: 12, policy: "BLOCKED" },
  { name: "again2", source: "live", windows: 8, policy: "BLOCKED" },
  { name: "newest", source: "live", windows: 1, policy: "DISCARD" },
] as const;

/** Each query reads the target of the previous one, so it must wait for it. The first reads the target of `whole`. */
const CHAIN = [
  { name: "sliding", item: "sum(s)", source: "whole", windows: `${3 * WINDOW_MS}ms, ${WINDOW_MS}ms` },
  { name: "steps", item: "difference(sum(s))", source: "sliding", windows: `${2 * WINDOW_MS}ms` },
] as const;

/** The rows of `root.known` are written in advance: one per window, with a value that identifies the window. */
const knownValue = (start: number, device: string) => (start - EPOCH_MS) / WINDOW_MS + device.charCodeAt(1) * 1000;

/** Runs a cluster with continuous queries under faults, and compares each window of their targets. */
export async function runContinuous({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  const cluster = new SimCluster({ seed, world, isSupervised: true, blockRows: drawBlockRows(seed) });
  const plan = { kinds: KINDS, meanGapMs: random.between(1500, 5000) };
  await story(cluster, random, { coverage, say, plan, isElastic: seed % ELASTIC_EVERY === 0 });
  return coverage.get("window compared");
}

async function story(cluster: SimCluster, random: SeededRandom, faults: PlainFaultsOptions): Promise<void> {
  const { coverage } = faults;
  const wallMs = () => EPOCH_MS + cluster.world.nowMs;
  const state = () => cluster.nodes[0]?.node?.cluster.metaState;
  const model = new SourceModel(wallMs);
  await cluster.form();
  await untilNewestVersion(cluster, LIMIT_MS);
  const starts = Array.from({ length: FAULTS_MS / WINDOW_MS }, (_, at) => windowAt(wallMs()) + (at + 3) * WINDOW_MS);
  await cluster.runFor(prepare((await cluster.runFor(cluster.connect(), LIMIT_MS)).session, starts), LIMIT_MS);
  const stop = new AbortController();
  const writer = async () => {
    const [own, { session, process }] = [random.fork(), await cluster.connect()];
    while (!stop.signal.aborted) {
      await model.write(session, process.clock, own);
      await sleep(process.clock, own.between(0, 400));
    }
  };
  const work = Promise.all([writer(), writer()]);
  work.catch(() => undefined); // its errors are handled below
  const nemesis = plainNemesis(cluster, random.fork(), joinCluster, faults);
  const runnerFaults = new RunnerFaults(cluster, random.fork(), faults);
  const parts = [nemesis, runnerFaults];
  await cluster.run(3000);
  for (const part of parts) part.start();
  await cluster.run(FAULTS_MS);
  for (const part of parts) part.stop();
  stop.abort();
  await cluster.runFor(work, RECOVERY_LIMIT_MS);
  await runnerFaults.end();
  await settle(cluster);
  const endMs = (starts.at(-1) ?? 0) + Math.max(...QUERIES.map(({ windows }) => windows)) * WINDOW_MS;
  const isThrough = () => state()?.continuousQueries.every(({ progress }) => Number(progress.last) >= endMs) === true;
  if (!(await cluster.world.scheduler.runUntil(isThrough, cluster.world.nowMs + RECOVERY_LIMIT_MS))) {
    const progress = state()?.continuousQueries.map(({ order, node, progress }) => [order.name, node, progress]);
    throw new Violation("continuous queries catch up", JSON.stringify(progress));
  }
  for (const [kind, count] of nemesis.counts) coverage.add(kind, count);
  coverage.add("group that has split", splitGroups(cluster));
  coverage.add("assignment", Math.max(...(state()?.continuousQueries ?? []).map(({ attempt }) => attempt)));
  const { session } = await cluster.runFor(cluster.connect(), LIMIT_MS);
  coverage.add("window compared", await cluster.runFor(compare(session, model, starts), LIMIT_MS));
  coverage.add("window compared", await cluster.runFor(compareChain(session, endMs), LIMIT_MS));
}

async function prepare(session: Session, starts: readonly number[]): Promise<void> {
  for (const device of DEVICES) {
    const rows = starts.map((start) => `(${start}, ${knownValue(start, device)})`);
    await session.execute(`INSERT INTO root.known.${device}(time, s) VALUES ${rows.join(", ")}`);
    await session.execute(`CREATE TIMESERIES root.live.${device}.s DOUBLE`);
    for (const { name } of [...QUERIES, ...CHAIN])
      await session.execute(`CREATE TIMESERIES root.${name}.${device}.s DOUBLE`);
  }
  for (const { name, source, windows, policy } of QUERIES)
    await session.execute(
      `CREATE CQ ${name} RESAMPLE EVERY ${WINDOW_MS}ms RANGE ${windows * WINDOW_MS}ms TIMEOUT POLICY ${policy}
       BEGIN SELECT sum(s) INTO root.${name}.\${2}.s FROM root.${source}.* GROUP BY (${WINDOW_MS}ms) END`,
    );
  for (const { name, item, source, windows } of CHAIN)
    await session.execute(
      `CREATE CQ ${name} RESAMPLE BOUNDARY ${EPOCH_MS}
       BEGIN SELECT ${item} INTO root.${name}.\${2}.s FROM root.${source}.* GROUP BY (${windows}) END`,
    );
}

/** Checks that each target equals the same SELECT over the whole time range. Returns the number of windows. */
async function compareChain(session: Session, endMs: number): Promise<number> {
  const rowsOf = async (sql: string) => {
    const rows = await (await session.execute(`${sql} ALIGN BY DEVICE`)).toArray();
    return new Set(
      rows.flatMap(({ time, values }) => (values[1] === null ? [] : `${time} ${values.join(" ").split(".").at(-1)}`)),
    );
  };
  let compared = 0;
  for (const { name, item, source, windows } of CHAIN) {
    const target = await rowsOf(`SELECT s FROM root.${name}.*`);
    const whole = await rowsOf(`SELECT ${item} FROM root.${source}.* GROUP BY ([${EPOCH_MS}, ${endMs}), ${windows})`);
    const [differing] = target.symmetricDifference(whole);
    if (differing !== undefined)
      throw new Violation(
        "a chain equals its SELECT",
        `only ${target.has(differing) ? "the target" : "the SELECT"} of ${name} has ${differing}`,
      );
    compared += whole.size;
  }
  return compared;
}

/** Checks that each window includes all rows acknowledged when its last run was due. Returns the number of windows. */
async function compare(session: Session, model: SourceModel, starts: readonly number[]): Promise<number> {
  let compared = 0;
  for (const { name, source, windows, policy } of QUERIES)
    for (const device of DEVICES) {
      const rows = await (await session.execute(`SELECT s FROM root.${name}.${device}`)).toArray();
      const sums = new Map(rows.map(({ time, values }) => [Number(time), Number(values[0])]));
      for (const start of policy === "DISCARD" ? starts.filter((one) => sums.has(one)) : starts) {
        const sum = sums.get(start) ?? 0;
        const expected = knownValue(start, device);
        const differs = sum === expected ? undefined : `${sum} is not ${expected}`;
        const wrong = source === "known" ? differs : model.judge(device, start, sum, start + windows * WINDOW_MS);
        if (wrong !== undefined)
          throw new Violation("each window equals the model's", `root.${name}.${device} at ${start}: ${wrong}`);
        compared++;
      }
    }
  return compared;
}
