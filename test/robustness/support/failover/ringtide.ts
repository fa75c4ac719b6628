import { connect } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { statusOf } from "../../../support/cluster.ts";
import { SlowSyncs } from "../busy-machine.ts";
import { Cluster } from "../cluster.ts";
import { valueAt } from "../load.ts";
import { Namespaces } from "../namespaces.ts";
import { ACROSS_MACHINES } from "../settings.ts";
import { endpointsOf, PROTOCOL_SETTINGS, rowKey, STORAGE_GROUP } from "./endpoints.ts";
import type { System } from "./system.ts";

/** Starts unmodified servers with three replicas. They run until this process exits. */
export async function startRingtide(
  nodes: number,
  overrides: Readonly<Record<string, string>>,
  python: readonly string[],
): Promise<System> {
  const network = new Namespaces();
  const settings = { default_replica_num: "3", ...ACROSS_MACHINES, ...overrides, ...PROTOCOL_SETTINGS };
  const cluster = await Cluster.create({ program: "server", nodes, network, settings });
  const disks = cluster.nodes.map((node) => {
    const disk = new SlowSyncs(node.spec.directory);
    node.startWith({ environment: disk.environment });
    return disk;
  });
  await cluster.ready();
  const groups = (await dataLeaders(cluster)).length;
  await eventually("every node leads a data group", async () => new Set(await dataLeaders(cluster)).size === nodes);
  return {
    network,
    get pids() {
      return cluster.nodes.map(({ pid }) => pid);
    },
    logFiles: cluster.nodes.map(({ logFile }) => logFile),
    endpoints: cluster.nodes.flatMap((node) => endpointsOf(node, cluster.addresses, groups, python)),
    leaders: async () => (await dataLeaders(cluster)).filter((leader) => leader !== 0),
    delaySyncs: (node, delayMs) => {
      const disk = disks[node - 1] as SlowSyncs;
      disk.setDelay(delayMs);
      return () => disk.setDelay(0);
    },
    recovered: () => recovered(cluster),
    storedRows: (node) => storedRows(cluster.node(node).rpc),
  };
}

/** The leader of each data group, or 0. */
async function dataLeaders(cluster: Cluster): Promise<number[]> {
  const { groups } = await cluster.status();
  return groups.filter(({ group }) => group !== "meta").map(({ leader }) => leader);
}

async function recovered(cluster: Cluster): Promise<void> {
  await cluster.ready();
  for (const { number, rpc } of cluster.nodes)
    await eventually(`node ${number} reaches all nodes`, async () => {
      const { nodes } = await statusOf([rpc]);
      return nodes.every(({ alive }) => alive);
    });
  await cluster.caughtUp();
}

async function storedRows(address: string): Promise<Set<string>> {
  const session = await connect({ addresses: [address] });
  try {
    const result = await session.execute(`SELECT v FROM ${STORAGE_GROUP}.* ALIGN BY DEVICE`, { consistency: "weak" });
    const rows = new Set<string>();
    for await (const { time, values } of result) {
      const [device, value] = values;
      if (value === valueAt(Number(time))) rows.add(rowKey(String(device), Number(time)));
    }
    return rows;
  } finally {
    await session.close();
  }
}
