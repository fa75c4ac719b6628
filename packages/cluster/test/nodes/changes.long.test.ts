import {
  type ClusterNode,
  forceQuorum,
  NEWEST_CLUSTER_VERSION,
  type Position,
  START_POSITION,
} from "@ringtide/cluster";
import { RingtideError } from "@ringtide/common";
import type { TimeRange } from "@ringtide/engine";
import { SeededRandom } from "@ringtide/testkit";
import { amount, seeds } from "@ringtide/testkit/testing";
import { MIN_TIME } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { ALL_SERIES, deletePoints, readPoints, within, writePoints } from "../support/changes.ts";
import { FAST_ELECTIONS } from "../support/nodes.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";

const DEVICES = Array.from({ length: 12 }, (_, i) => `root.db.d${i}`);
const HOUR_MS = 3_600_000;
const STEPS = 20;
/** A replica that misses a few flushes needs a snapshot. */
const SHORT_LOGS = {
  segmentBytes: 4096,
  logRetainBytes: 0,
  logRetainEntries: 0,
  memoryEntriesMin: 2,
  memoryEntriesMax: 4,
};

/** Copies the cluster's points, and reads only where the changes tell it to. */
class Mirror {
  readonly points = new Map(DEVICES.map((device) => [device, new Map<number, number>()]));
  readonly gapCauses = new Set<string>();
  readonly #nodes: VirtualNodes;
  #position: Position = START_POSITION;

  constructor(nodes: VirtualNodes) {
    this.#nodes = nodes;
  }

  async follow(node: ClusterNode): Promise<void> {
    const request = { position: this.#position, patterns: ALL_SERIES };
    const { devices, deletions, gaps, position } = await node.cluster.changes.since(request, within(this.#nodes));
    for (const deletion of deletions) for (const { path } of deletion.devices) this.#remove(path, deletion);
    for (const { cause } of gaps) this.gapCauses.add(cause);
    // After a fork, only the lost points are looked for. The spans must have all others.
    if (gaps.some(({ cause }) => cause === "fork"))
      for (const [device, own] of this.points) {
        const current = new Map(await readPoints(this.#nodes, node, device));
        for (const [time, value] of own) if (current.get(time) !== value) own.delete(time);
      }
    for (const { device, spans } of devices)
      for (const [time, value] of await readPoints(this.#nodes, node, device))
        if (spans.some((span) => isWithin(span, time))) this.points.get(device)?.set(time, value);
    this.#position = position;
  }

  #remove(device: string, range: TimeRange): void {
    const own = this.points.get(device);
    for (const time of own?.keys() ?? []) if (isWithin(range, time)) own?.delete(time);
  }
}

function isWithin({ from, to }: TimeRange, time: number): boolean {
  return from <= time && time <= to;
}

/** A call may fail during a fault, and may have taken effect nevertheless. */
async function attempt(work: Promise<unknown>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!(error instanceof RingtideError) || error.code === "INTERNAL") throw error;
  }
}

class Run {
  readonly #nodes: VirtualNodes;
  readonly #random: SeededRandom;
  /** The first follows often, the last only at the end of a phase. */
  readonly #mirrors: readonly Mirror[];
  #value = 0n;

  constructor(nodes: VirtualNodes, seed: number) {
    this.#nodes = nodes;
    this.#random = new SeededRandom(seed);
    this.#mirrors = [new Mirror(nodes), new Mirror(nodes), new Mirror(nodes)];
  }

  get #anyNode(): ClusterNode {
    return this.#random.pick(this.#nodes.all);
  }

  #time(): bigint {
    return BigInt(Math.floor(this.#random.between(0, 400)) * HOUR_MS);
  }

  async write(node = this.#anyNode): Promise<void> {
    const points = DEVICES.filter(() => this.#random.chance(0.2)).map((device) => [device, this.#time()] as const);
    if (points.length > 0) await attempt(writePoints(node, points, ++this.#value));
  }

  async steps(count = STEPS): Promise<void> {
    const random = this.#random;
    for (let step = 0; step < count; step++) {
      const work = [this.write(), this.write()];
      if (random.chance(0.5)) work.push(attempt((this.#mirrors[0] as Mirror).follow(this.#anyNode)));
      if (random.chance(0.15)) work.push(attempt((this.#mirrors[1] as Mirror).follow(this.#anyNode)));
      if (random.chance(0.2)) work.push(this.#delete());
      if (random.chance(0.25)) work.push(attempt(this.#anyNode.cluster.data.flush()));
      if (random.chance(0.1)) work.push(attempt(this.#anyNode.cluster.data.compactFiles(true)));
      await Promise.all(work);
      await this.#nodes.pass(random.between(0, 300));
    }
  }

  #delete(): Promise<void> {
    const from = this.#time();
    const path = this.#random.pick([...DEVICES, "root.db"]);
    const isTrim = this.#random.chance(0.2);
    const to = isTrim ? from / 4n : from + BigInt(20 * HOUR_MS);
    return attempt(deletePoints(this.#anyNode, path, isTrim ? MIN_TIME : from, to));
  }

  /** One mirror sees rows that are then lost, and has a position beyond the end of the surviving logs. */
  async loseMajority(): Promise<void> {
    const nodes = this.#nodes;
    const [, ahead] = this.#mirrors;
    await this.check();
    nodes.kill(1);
    const lost = nodes.node(2);
    for (let i = 0; i < 30; i++) {
      const points = DEVICES.map((device) => [device, BigInt(1000 + i) * BigInt(HOUR_MS)] as const);
      await writePoints(lost, points);
    }
    await ahead?.follow(lost);
    nodes.kill(2);
    nodes.kill(3);
    const { cluster } = await nodes.start(1);
    await nodes.pass(3000);
    await forceQuorum(cluster, { isTrial: false, lost: [2, 3] });
    for (let i = 0; i < 10; i++) await this.write();
  }

  async check(allowedCauses: readonly string[] = ["trimmed"]): Promise<void> {
    for (const mirror of this.#mirrors) {
      await mirror.follow(this.#anyNode);
      for (const device of DEVICES)
        expect(mirror.points.get(device), device).toEqual(
          new Map(await readPoints(this.#nodes, this.#anyNode, device)),
        );
      expect(allowedCauses).toEqual(expect.arrayContaining(Array.from(mirror.gapCauses)));
    }
  }
}

describe.each([
  ["a ring of one mark", 1],
  ["a large ring", 1 << 20],
])("with %s", (_, marksBytes) => {
  it.each(seeds(amount(1, 100)))(
    "the changes cover everything under kills, compactions, snapshots, splits and a forced quorum, seed %i",
    async (seed) => {
      const nodes = new VirtualNodes({ ...FAST_ELECTIONS, ...SHORT_LOGS, marksBytes, blockRows: 16 });
      const run = new Run(nodes, seed);
      const random = new SeededRandom(seed + 1);
      await nodes.drive(async () => {
        await nodes.form(3);
        await nodes.until("all know the version", () =>
          nodes.all.every(({ cluster }) => cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION),
        );
        await run.steps();
        await run.check();

        const killed = random.pick([1, 2, 3]);
        nodes.kill(killed);
        await run.steps();
        await nodes.start(killed);
        await run.steps();
        const groups = nodes.node(killed).cluster.metaState.table.groups.map(({ group }) => group);
        await nodes.until("a snapshot was installed", () =>
          groups.some((one) => nodes.hasInstalledSnapshot(killed, one)),
        );
        await run.check();

        await nodes.node(1).cluster.coordinator.writeMeta(undefined, { kind: "splitGroups", parts: 2 });
        await run.steps();
        await nodes.until("all groups have split", () =>
          nodes.all.every(({ cluster }) => cluster.metaState.table.splitting.length === 0),
        );
        await run.steps();
        await run.loseMajority();
        await run.steps();
        await run.check(["trimmed", "fork"]);
      });
    },
  );
});
