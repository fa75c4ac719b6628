import { floorDivide, groupName, RingtideError, splitPath, TICKS_PER_MS } from "@ringtide/common";
import type { PartitionsReport } from "@ringtide/proto";
import { formatTimestamp, parseTimeArgument } from "@ringtide/sql";
import type { Serving } from "../readiness.ts";
import { deviceOf } from "./device.ts";

/** The bounds are timestamps or UTC dates, as text. `from` defaults to now, and `to` to `from`. */
interface TimeRange {
  readonly from: string | undefined;
  readonly to: string | undefined;
}

const MAX_PARTITIONS = 1000;

/** Implements `nodetool partition`. */
export async function partitionsReport(serving: Serving, path: string, range: TimeRange): Promise<PartitionsReport> {
  splitPath(path);
  const device = await deviceOf(serving, path);
  if (device === undefined)
    throw new RingtideError(
      "PATH_INVALID",
      `${path} has several devices: specify one, or see nodetool host -p ${path}`,
    );
  const { record, data } = serving.cluster;
  const { precision } = record;
  const width = BigInt(serving.config.partitionInterval) * 1000n * TICKS_PER_MS[precision];
  const [first, last] = partitionsIn(serving, range, width);
  const { slot, group, nodes } = data.placeOf(device);
  const place = { slot, group: groupName(group), nodes };
  const dateOf = (partition: bigint) => formatTimestamp(partition * width, precision, "UTC");
  const partitions = Array.from({ length: Number(last - first) + 1 }, (_, i) => {
    const at = first + BigInt(i);
    return { from: dateOf(at), to: dateOf(at + 1n), ...place };
  });
  return { device, partitions };
}

/** Returns the numbers of the first and the last time partition. */
function partitionsIn({ cluster }: Serving, { from, to }: TimeRange, width: bigint): readonly [bigint, bigint] {
  const { precision } = cluster.record;
  const read = (text: string) => floorDivide(parseTimeArgument(text, { precision, zone: "UTC" }), width);
  const present = floorDivide(cluster.time.nowTicks(), width);
  const first = from === undefined ? present : read(from);
  const last = to === undefined ? first : read(to);
  if (last < first) throw new RingtideError("TIME_OUT_OF_RANGE", "the end time is before the start time");
  const count = last - first + 1n;
  if (count <= BigInt(MAX_PARTITIONS)) return [first, last];
  throw new RingtideError(
    "TIME_OUT_OF_RANGE",
    `the range covers ${count} time partitions: request at most ${MAX_PARTITIONS}`,
  );
}
