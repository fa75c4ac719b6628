/* Workloads in which repairs matter, each with a fault that is aimed at them. */

import { sleep } from "@ringtide/common";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";
import { AgingSources, succeeds } from "./aging-sources.ts";
import { ChangingSources, pointsOf } from "./changing-sources.ts";
import { beforeWrite } from "./runner-faults.ts";
import { type Client, FAULTS_MS, type Workload, type WorkloadContext } from "./workload.ts";

/** Longer than a node takes to save its progress. */
const HANG_MS = 12_000;
/** A multiple of the lengths of all windows. */
const WINDOW_MS = 4000;

export function changingWorkload(wallMs: () => number, { cluster, coverage }: WorkloadContext): Workload {
  const sources = new ChangingSources(wallMs, coverage);
  return {
    invariant: "a repaired target equals its SELECT",
    async prepare(session) {
      await sources.prepare(cluster, session);
      return Math.floor((wallMs() + FAULTS_MS) / WINDOW_MS) * WINDOW_MS;
    },
    writers: [[600, ({ session, clock, random }) => sources.change(session, clock, random)]],
    async expect(session, endMs) {
      await sources.computeExpected(session, endMs);
      return () => sources.compare(session, endMs);
    },
  };
}

export function agingWorkload(wallMs: () => number, { cluster, coverage }: WorkloadContext): Workload {
  const sources = new AgingSources(cluster, wallMs, coverage);
  let lateMs: number | undefined;
  const write = ({ session, clock, random }: Client): Promise<void> => {
    lateMs ??= random.pick([15_000, 25_000, 40_000]);
    return sources.write(session, clock, random, lateMs);
  };
  return {
    invariant: "results outlive their rows",
    async prepare(session) {
      await sources.prepare(session, FAULTS_MS);
      return wallMs() + FAULTS_MS;
    },
    writers: [
      [600, write],
      [15_000, ({ session, clock }) => sources.trim(session, clock, 15_000)],
    ],
    fault: (client) => trimAfterHorizons(client, sources),
    expect: async (session) => () => sources.compare(session),
  };
}

/** Rows are removed after a repair has read the horizons, and before it reads the rows. */
async function trimAfterHorizons(
  { cluster, random, options, session, clock }: Client,
  sources: AgingSources,
): Promise<void> {
  await sleep(clock, random.between(15_000, 25_000));
  for (let round = 0; round < 3; round++) {
    const all = cluster.nodes.flatMap(({ node }) => node?.cluster.changes ?? []);
    for (const changes of all) {
      const horizons = changes.horizons.bind(changes);
      changes.horizons = async (patterns, how) => {
        const found = await horizons(patterns, how);
        if (!patterns.some(({ text }) => text.includes("trimmed")) || !random.chance(0.2)) return found;
        options.coverage.add("trim after the horizons were read");
        await sources.trim(session, clock, 0);
        return found;
      };
    }
    await sleep(clock, HANG_MS);
    for (const changes of all) Reflect.deleteProperty(changes, "horizons");
  }
}

/** Its source changes only once, so no other repair hides one that a takeover has lost. */
export function flippingWorkload(wallMs: () => number, { seed }: WorkloadContext): Workload {
  const startMs = Math.ceil(wallMs() / WINDOW_MS) * WINDOW_MS + WINDOW_MS;
  const set = (window: number, value: number): string =>
    `INSERT INTO root.switch.d(time, s) VALUES (${startMs + window * WINDOW_MS}, ${value}.5)`;
  const faults = [killDuringRepair, revertDuringPause, killAfterDeletion, changeDuringRepair];
  return {
    invariant: "a takeover loses no repair",
    async prepare(session) {
      for (let window = -10; window < FAULTS_MS / WINDOW_MS; window++) await session.execute(set(window, 0));
      await session.execute(
        `CREATE CQ flip BEGIN SELECT max(s) INTO root.flip.d(s) FROM root.switch.d GROUP BY time(${WINDOW_MS}ms) END`,
      );
      return startMs + FAULTS_MS;
    },
    writers: [],
    async fault(client) {
      const { random, clock } = client;
      await sleep(clock, random.between(15_000, 35_000));
      await faults[seed % faults.length]?.(client, set);
    },
    async expect(session, endMs) {
      const expected = JSON.stringify([...(await pointsOf(session, "switch", startMs, endMs))]);
      return async () => {
        const results = [...(await pointsOf(session, "flip", startMs, endMs))];
        return JSON.stringify(results) === expected ? results.length : `flip has ${results}, instead of ${expected}`;
      };
    },
  };
}

/** After this, runs write nothing. */
const END_OF_ROWS = "DELETE FROM root.switch.d.s WHERE time >= now()";

type SetPoint = (window: number, value: number) => string;

/** The next runner finds the stored result correct, and writes nothing that would lock out the paused one. */
async function revertDuringPause({ cluster, runnerFaults, session, clock }: Client, set: SetPoint): Promise<void> {
  await succeeds(session, clock, END_OF_ROWS);
  await sleep(clock, 2 * WINDOW_MS);
  const node = runnerOf(cluster, "flip");
  if (node === undefined) return;
  const paused = new Promise<void>((resolve) => runnerFaults.pauseBeforeWrite(node, "root.flip", resolve));
  await succeeds(session, clock, set(0, 1));
  await Promise.race([paused, sleep(clock, HANG_MS)]);
  await succeeds(session, clock, set(0, 0));
}

/** The node saves its progress while the write of a repair hangs, and is then killed. */
async function killDuringRepair(client: Client, set: SetPoint): Promise<void> {
  const { cluster, session, clock } = client;
  await succeeds(session, clock, END_OF_ROWS);
  await sleep(clock, 2 * WINDOW_MS);
  const node = runnerOf(cluster, "flip");
  const process = node?.machine.process;
  if (node === undefined || process === undefined) return;
  beforeWrite(node, "root.flip", (write) => sleep(process.clock, 3 * HANG_MS).then(write));
  await succeeds(session, clock, set(0, 1));
  await sleep(clock, HANG_MS + WINDOW_MS);
  if (node.machine.process === process) restart(client, node);
}

/** The write of a repair takes longer than the time between two polls, and another row arrives meanwhile. */
async function changeDuringRepair({ cluster, session, clock }: Client, set: SetPoint): Promise<void> {
  await succeeds(session, clock, END_OF_ROWS);
  await sleep(clock, 2 * WINDOW_MS);
  const node = runnerOf(cluster, "flip");
  const process = node?.machine.process;
  if (node === undefined || process === undefined) return;
  beforeWrite(node, "root.flip", (write) => sleep(process.clock, HANG_MS + WINDOW_MS).then(write));
  await succeeds(session, clock, set(0, 1));
  await sleep(clock, WINDOW_MS + 1000);
  await succeeds(session, clock, set(1, 1));
}

/** Rows are deleted whose results are written, but not yet in the saved progress. */
async function killAfterDeletion(client: Client): Promise<void> {
  const { cluster, session, clock } = client;
  const node = runnerOf(cluster, "flip");
  const savedMs = () => Number(node?.node?.cluster.metaState.continuousQueries[0]?.progress.next);
  const nowMs = () => node?.node?.cluster.time.nowMs ?? 0;
  for (let tries = 0; tries < 80 && !(savedMs() < nowMs() - WINDOW_MS - 200); tries++) await sleep(clock, 250);
  await succeeds(session, clock, `DELETE FROM root.switch.d.s WHERE time >= now() - ${HANG_MS}ms AND time < now()`);
  if (node?.machine.process !== undefined) restart(client, node);
}

function restart({ options }: Client, node: SimNode): void {
  options.say(`${node.name} is killed while it runs a continuous query`);
  options.coverage.add("kill of a runner");
  node.kill();
  node.start();
}

function runnerOf({ nodes }: SimCluster, name: string): SimNode | undefined {
  return nodes.find(({ node }) =>
    node?.cluster.metaState.continuousQueries.some(
      (query) => query.order.name === name && query.node === node.cluster.self,
    ),
  );
}
