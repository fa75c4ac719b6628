import { type Disk, groupName, hasCode, PathPattern, slotOf } from "@ringtide/common";
import { FileReader } from "@ringtide/tsfile";
import type { SimCluster } from "../sim-cluster.ts";
import { Violation } from "./violation.ts";

const EVERYTHING = new PathPattern("root");

/**
 * Checks that all nodes have the same partition table, and that no replica has series of a device whose slot belongs to
 * another group.
 */
export function checkSlotOwners(cluster: SimCluster): void {
  const running = cluster.nodes.flatMap(({ name, node }) => (node === undefined ? [] : [{ name, ...partsOf(node) }]));
  const [first] = running;
  for (const { name, table, strategy, replicas } of running) {
    const differing = table.slots.findIndex((owner, slot) => owner !== first?.table.slots[slot]);
    if (differing >= 0 || table.slots.length !== strategy.slotCount)
      throw new Violation("one owner per slot", `${name} and ${first?.name} differ on slot ${differing}`);
    for (const { group, storage } of replicas)
      for (const { device } of storage?.schema.match(EVERYTHING, { prefix: true }) ?? []) {
        const owner = table.groupOfSlot(slotOf(device, strategy));
        if (owner !== group)
          throw new Violation(
            "one owner per slot",
            `${groupName(group)} has ${device} on ${name}, whose slot ${groupName(owner)} owns`,
          );
      }
  }
}

/** Checks that a data file has devices of other groups only if it is older than its group's last split. */
export async function checkFileSlots(cluster: SimCluster): Promise<void> {
  for (const { name, node, machine } of cluster.nodes) {
    if (node === undefined || machine.process === undefined) continue;
    const { table, replicas } = partsOf(node);
    for (const { group, storage } of replicas) {
      const epoch = table.plan(group)?.epoch ?? 0;
      for (const file of storage?.files().filter(({ index }) => index > epoch) ?? []) {
        const slots = await slotsIn(machine.process.disk, `/data/groups/${group}/${file.name}`);
        const foreign = slots.find((slot) => table.groupOfSlot(slot) !== group);
        if (foreign !== undefined)
          throw new Violation(
            "one owner per slot",
            `${file.name} of ${groupName(group)} on ${name} has a device in slot ${foreign}, which another group owns`,
          );
      }
    }
  }
}

/** Empty for a file whose injected damage no node has noticed yet, and for one that a compaction has just removed. */
async function slotsIn(disk: Disk, path: string): Promise<readonly number[]> {
  try {
    const reader = await FileReader.open(disk, path);
    await reader.close();
    return reader.devices().map(({ slot }) => slot);
  } catch (error) {
    if (!hasCode(error, "DISK_CORRUPT", "DISK_NOT_FOUND")) throw error;
    return [];
  }
}

function partsOf({ cluster }: NonNullable<SimCluster["nodes"][number]["node"]>) {
  const { table } = cluster.metaState;
  const replicas = table.groups.map(({ group }) => ({ group, storage: cluster.replica(group)?.storage }));
  return { table, strategy: cluster.record.slotStrategy, replicas };
}
