import type { ClusterApi } from "@ringtide/cluster";
import { TICKS_PER_MS, ticksOf } from "@ringtide/common";
import type { TopicCount } from "@ringtide/session";
import { EventCounts } from "./event-counts.ts";
import type { ParsedRows } from "./parsed-rows.ts";

/** Returns the rows of a batch that are older than the TTL of their device. */
export function expiredRows(batch: ParsedRows, { metaState, time, record }: ClusterApi): readonly number[] {
  const { agreedMs } = time;
  if (agreedMs === undefined) return [];
  const now = ticksOf(agreedMs, record.precision);
  return batch.devices.flatMap((device, row) => {
    const ttlMs = metaState.ttlMsOf(device);
    return ttlMs !== undefined && batch.timeOf(row) < now - BigInt(ttlMs) * TICKS_PER_MS[record.precision] ? row : [];
  });
}

/** An insert reports only how many rows have expired, so this finds their MQTT topics. */
export function expiredTopics(batch: ParsedRows, cluster: ClusterApi): readonly TopicCount[] {
  const { messages, origins } = batch;
  if (messages === undefined) return [];
  const counts = new EventCounts<"expired">();
  for (const row of expiredRows(batch, cluster)) counts.add("expired", 1, "", messages.topicOf(origins[row] as number));
  return counts.topicsOf("expired");
}
