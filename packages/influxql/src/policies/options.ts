/* InfluxDB's rules for the names and options of retention policies. Programs match the beginnings of these errors. */

import { FOREVER_MS, type PolicyChange, type RetentionPolicy, RingtideError } from "@ringtide/common";
import type { PolicyOptions } from "../ast.ts";

const NS_PER_MS = 1_000_000n;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

export const CONFLICT = "retention policy conflicts with an existing policy";

/** A `shardDurationMs` of 0 stands for InfluxDB's default. */
export type PolicyValues = Pick<PolicyChange, "ttlMs" | "shardDurationMs" | "replication">;

export function invalid(message: string): RingtideError {
  return new RingtideError("SQL_SEMANTIC", message);
}

export function requireValidName(name: string): void {
  if (/^\.{0,2}$|[/\\\p{Cc}]/u.test(name)) throw invalid("invalid name");
}

export function valuesOf({ duration, shardDuration, replication }: PolicyOptions): PolicyValues {
  const ttlMs = duration === 0n ? FOREVER_MS : msOf(duration);
  if (ttlMs !== undefined && ttlMs < HOUR_MS) throw invalid("retention policy duration must be at least 1h0m0s");
  return { ttlMs, shardDurationMs: msOf(shardDuration), replication };
}

function msOf(ns: bigint | undefined): number | undefined {
  return ns === undefined ? undefined : Number((ns + NS_PER_MS - 1n) / NS_PER_MS);
}

/** Returns the shard duration that InfluxDB uses when a statement asks for `askedMs`. */
export function shardDurationOf(askedMs = 0, ttlMs = FOREVER_MS): number {
  if (askedMs > 0) return Math.max(askedMs, HOUR_MS);
  if (ttlMs >= 180 * DAY_MS) return 7 * DAY_MS;
  return ttlMs >= 2 * DAY_MS ? DAY_MS : HOUR_MS;
}

/** Ringtide has no shards, but a statement that InfluxDB refuses must not make points expire here. */
export function requireShardFits({ ttlMs = FOREVER_MS, shardDurationMs = 0 }: PolicyValues): void {
  if (ttlMs < shardDurationMs) throw invalid("retention policy duration must be greater than the shard duration");
}

/** True if a CREATE statement with these values describes the existing policy. */
export function matches(policy: RetentionPolicy, { ttlMs, shardDurationMs, replication }: PolicyValues): boolean {
  return (
    (ttlMs === undefined || ttlMs === (policy.ttlMs ?? FOREVER_MS)) &&
    (replication === undefined || replication === policy.replication) &&
    shardDurationOf(shardDurationMs, policy.ttlMs) === policy.shardDurationMs
  );
}
