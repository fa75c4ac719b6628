import { type GroupNumber, groupName, META_GROUP, slotOf } from "@ringtide/common";
import { decodeCommand, encodeCommand } from "@ringtide/engine";
import type { SimNode } from "../sim-node.ts";
import { canSpareCopies, type Scene, type StartFault, spareNode } from "./fault.ts";

type Cluster = NonNullable<SimNode["node"]>["cluster"];

/** Returns a device of the group that no client reads: a replica that differs gives wrong results until detected. */
function unusedDevice({ metaState: { table }, record }: Cluster, group: GroupNumber): string {
  for (let i = 0; ; i++) {
    const device = `root.unused.d${i}`;
    if (table.groupOfSlot(slotOf(device, record.slotStrategy)) === group) return device;
  }
}

function insert(device: string, value: bigint, epoch: number): Uint8Array {
  const row = { device, time: 1n, measurements: ["s"], values: [{ kind: "integer", value } as const] };
  return encodeCommand(undefined, { kind: "insertRows", rows: [row] }, epoch);
}

function hasRowsOf(payload: Uint8Array, device: string): boolean {
  const { command } = decodeCommand(payload);
  // The leader converts the rows to a batch if their series exists.
  if (command.kind === "insertBatch") return command.batch.devices[0] === device;
  return command.kind === "insertRows" && command.rows[0]?.device === device;
}

/** Makes one replica apply an entry differently from the others, as after a bug or a bit flip in memory. */
export const differingReplica: StartFault = (scene: Scene) => {
  const { random, say, differences, damaged } = scene;
  const node = canSpareCopies(scene) ? spareNode(scene) : undefined;
  const cluster = node?.node?.cluster;
  if (node === undefined || cluster === undefined) return undefined;
  const groups = cluster.localStatus().replicas.map(({ group }) => group);
  const open = groups.filter((group) => group !== META_GROUP && !differences.had(cluster.self, group));
  if (open.length === 0) return undefined;
  const group = random.pick(open);
  const storage = cluster.replica(group)?.storage;
  if (storage === undefined) return undefined;
  const device = unusedDevice(cluster, group);
  const epoch = cluster.metaState.epochOf(group);
  const apply = storage.apply.bind(storage);
  storage.apply = (index, payload) => {
    if (!hasRowsOf(payload, device)) return apply(index, payload);
    storage.apply = apply;
    // The entry of an earlier attempt may arrive during the next one. The checks track one difference at a time.
    if (differences.open !== undefined) return apply(index, payload);
    say(`${node.name} applies entry ${index} of ${groupName(group)} in another way`);
    const difference = { node: cluster.self, group, index };
    differences.plant(difference);
    damaged.set(node, { repair: () => undefined, isGone: () => differences.open !== difference });
    return apply(index, insert(device, 2n, epoch));
  };
  cluster.coordinator
    .write(group, undefined, () => insert(device, 1n, epoch))
    .catch((error: unknown) => say(`the entry to be applied in another way was not written: ${String(error)}`));
  return { forMs: 0, end: () => undefined };
};
