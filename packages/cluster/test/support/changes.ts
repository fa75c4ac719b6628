import type { ClusterNode } from "@ringtide/cluster";
import { Deadline, PathPattern, slotOf } from "@ringtide/common";
import { valueAt } from "@ringtide/tsfile";
import { scanDevice } from "../../../../test/support/device-reads.ts";
import type { LeaderRead, LeaderReadOptions } from "../../src/coordinator/leader-reads.ts";
import { newRequest } from "./nodes.ts";
import type { VirtualNodes } from "./virtual-nodes.ts";

export const ALL_SERIES = [new PathPattern("root.**")];

export function within(nodes: VirtualNodes, timeoutMs = 20_000): LeaderReadOptions {
  return { deadline: new Deadline(nodes.clock, timeoutMs), signal: new AbortController().signal };
}

/** Writes the series `s` of these devices and times. */
export async function writePoints(
  { cluster }: ClusterNode,
  points: readonly (readonly [device: string, time: bigint])[],
  value = 1n,
): Promise<void> {
  const values = [{ kind: "integer", value }] as const;
  const rows = points.map(([device, time]) => ({ device, time, measurements: ["s"], values }));
  await cluster.data.write({ kind: "rows", rows }, newRequest());
}

export async function deletePoints({ cluster }: ClusterNode, path: string, from: bigint, to: bigint): Promise<void> {
  await cluster.data.delete({ kind: "points", patterns: [new PathPattern(path)], from, to }, newRequest());
}

type Points = readonly (readonly [time: number, value: number])[];

const POINT_READS = new WeakMap<ClusterNode, LeaderRead<string, Points>>();

/** Reads the series `s` of a device at `strong`, including the points that the TTL hides. */
export async function readPoints(nodes: VirtualNodes, node: ClusterNode, device: string): Promise<Points> {
  for (const one of nodes.all) if (!POINT_READS.has(one)) POINT_READS.set(one, definePointRead(one));
  const { metaState, coordinator } = node.cluster;
  const slot = slotOf(device, metaState.formation.slotStrategy);
  const read = POINT_READS.get(node) as LeaderRead<string, Points>;
  const how = within(nodes);
  const found = await coordinator.leaderReads.inEveryGroup(how, async (group) =>
    group.slots.some(([from, to]) => from <= slot && slot < to) ? read(group, device, how) : [],
  );
  return found.flat();
}

function definePointRead({ cluster }: ClusterNode): LeaderRead<string, Points> {
  return cluster.coordinator.leaderReads.define("points", async ({ storage }, device: string) => {
    const points: Points[number][] = [];
    const release = storage.hold();
    try {
      for await (const { times, columns, rows } of scanDevice(storage, { device, measurements: ["s"] }))
        for (const column of columns)
          for (let row = 0; row < rows; row++)
            points.push([Number(times.base) + (times.offsets[row] as number), Number(valueAt(column, row))]);
    } finally {
      release();
    }
    return points;
  });
}
