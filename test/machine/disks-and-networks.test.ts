import { eventually, isFull } from "@ringtide/testkit/testing";
import { afterEach, describe, expect, it } from "vitest";
import { canTest } from "../robustness/support/capabilities.ts";
import { Cluster } from "../robustness/support/cluster.ts";
import { LeaderWatch } from "../robustness/support/leaders.ts";
import { Load } from "../robustness/support/load.ts";
import { Namespaces } from "../robustness/support/namespaces.ts";
import { cutLeadersOff, PARTITIONS } from "../robustness/support/partitions.ts";
import { Proxies } from "../robustness/support/proxies.ts";
import { ACROSS_MACHINES } from "../robustness/support/settings.ts";
import { SmallDisk } from "../robustness/support/small-disk.ts";
import { verify } from "../robustness/support/verify.ts";

/** The goal is 3 s. The limit is generous because test machines are shared. */
const OTHER_LEADS_MS = 60_000;
const MIB = 1024 * 1024;
/** Twice the low watermark, the space that a node reserves for essential work when its disk is nearly full. */
const DISK_MIB = 512;
const LOW_WATER_BYTES = 256 * MIB;

/** Only a full run tries all three partitions here, because `network.test.ts` covers them too. */
const WAYS = isFull ? PARTITIONS : PARTITIONS.slice(0, 1);

/** Delay and packet loss on every link. Lost data arrives late, as after a retransmission. */
const SLOW = { delayMs: 20, loss: 0.02 };

let cluster: Cluster | undefined;
afterEach(async () => {
  await cluster?.end();
  cluster = undefined;
});

/** Runs the server as it is shipped, with resources that only root can provide. */
describe("the server", () => {
  it.runIf(canTest("nodes on machines of their own, and real partitions", "namespaces"))(
    "replaces a leader that is isolated, cannot send, or cannot receive",
    async () => {
      const network = new Namespaces();
      cluster = await Cluster.start({ program: "server", network, settings: ACROSS_MACHINES });
      const took = await cutLeadersOff(cluster, network, WAYS);
      console.log(`others led after, ms: ${JSON.stringify(took)}`);
      expect(Object.keys(took)).toEqual([...WAYS]);
    },
  );

  it.runIf(canTest("a leader whose disk is really full", "mounts"))(
    "loses nothing when a leader's disk is full, and recovers on all nodes once space is freed",
    async () => {
      const disk = await SmallDisk.mount("ext4", DISK_MIB);
      try {
        const settings = { disk_low_water_bytes: String(LOW_WATER_BYTES), disk_stall_limit_ms: "2000" };
        const settingsOf = { 1: { data_dirs: `${disk.directory}/data` } };
        cluster = await Cluster.start({ program: "server", settings, settingsOf });
        await fillLeader(cluster, disk);
      } finally {
        await cluster?.end();
        await disk.unmount();
      }
    },
  );
});

it.runIf(canTest("a slow network with losses between machines of their own", "namespaces"))(
  "replaces partitioned leaders while the rest of the network is slow and loses packets",
  async () => {
    const network = new Proxies(new Namespaces());
    cluster = await Cluster.start({ program: "failpoints", network, settings: ACROSS_MACHINES });
    const { nodes } = cluster;
    const slowDown = () => {
      for (const from of nodes)
        for (const to of nodes) if (from !== to) network.slow(from.number, to.number, SLOW.delayMs, SLOW.loss);
    };
    slowDown();
    const took = await cutLeadersOff(
      cluster,
      {
        cut: (from, to) => network.cut(from, to),
        isolate: (node) => network.isolate(node),
        heal: () => {
          network.heal();
          slowDown();
        },
      },
      WAYS,
    );
    console.log(`others led after, ms: ${JSON.stringify(took)}`);
    expect(Object.keys(took)).toEqual([...WAYS]);
  },
);

/** Fills the leader's disk in one step, so that the node gets no warning that space is running out. */
async function fillLeader(running: Cluster, disk: SmallDisk): Promise<void> {
  const watch = new LeaderWatch(running);
  const load = await Load.start({ addresses: running.addresses, writers: 6, textBytes: 200, paceMs: 20 });
  let led: string[] = [];
  await eventually(
    "node 1 leads a data group",
    async () => {
      led = await running.groupsLedBy(1);
      return led.some((group) => group.startsWith("data"));
    },
    { limitMs: OTHER_LEADS_MS },
  );
  expect(disk.freeBytes).toBeGreaterThan(LOW_WATER_BYTES);
  const sinceMs = Date.now();
  await disk.fill();
  await eventually(
    "others lead, or clients are told that the disk is full",
    async () => {
      const others = new Set(
        watch
          .elections()
          .filter(({ node, atMs }) => node !== 1 && atMs >= sinceMs)
          .map(({ group }) => group),
      );
      return led.every((group) => others.has(group)) || (load.failures["DISK_FULL"] ?? 0) > 0;
    },
    { limitMs: OTHER_LEADS_MS },
  );
  console.log(
    `disk full: after ${Date.now() - sinceMs} ms others led, or clients knew; errors ${JSON.stringify(load.failures)}`,
  );
  disk.drain();
  await running.revive();
  await load.goesOn("there was room again");
  await verify(running, load);
}
