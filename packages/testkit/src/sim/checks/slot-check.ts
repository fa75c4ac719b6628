import { groupName, PathPattern, slotOf } from "@ringtide/common";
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

function partsOf({ cluster }: NonNullable<SimCluster["nodes"][number]["node"]>) {
  const { table } = cluster.metaState;
  const replicas = table.groups.map(({ group }) => ({ group, storage: cluster.replica(group)?.storage }));
  return { table, strategy: cluster.record.slotStrategy, replicas };
}
