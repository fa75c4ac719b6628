import type { BeatBatch, Init } from "@ringtide/proto";
import { commonEncoderVersion } from "@ringtide/tsfile";
import type { LivenessReport, SeriesLimitReport } from "../base/liveness-report.ts";
import { commonClusterVersion } from "../base/version.ts";

/** The disk level in a heartbeat that stands for `isLogFull`. Release 0.6.0 reads it as level 2. */
const LOG_FULL_LEVEL = 3;

/** Returns the fields of a heartbeat that carry the liveness report. */
export function livenessToWire(liveness: LivenessReport): Init<BeatBatch> {
  const { links, speed, seriesLimit, diskTenant } = liveness;
  return {
    oldestPendingSyncMs: Math.round(liveness.oldestPendingSyncMs),
    longestTurnMs: Math.round(liveness.longestTurnMs),
    diskLevel: liveness.isLogFull ? LOG_FULL_LEVEL : liveness.diskLevel,
    encoderVersion: liveness.encoderVersion,
    clusterVersion: liveness.clusterVersion,
    heldVersion: liveness.heldVersion ?? 0,
    drains: liveness.drains,
    reachedMaxSeries: seriesLimit?.maxSeries ?? 0,
    seriesTenants: seriesLimit?.tenants.map(({ tenant, series }) => ({ tenant, size: series })) ?? [],
    acceptsOtherTenants: seriesLimit?.acceptsOthers ?? false,
    diskTenants: diskTenant === undefined ? [] : [{ tenant: diskTenant.tenant, size: diskTenant.bytes }],
    flaws: Array.from(liveness.unfitReasons ?? [], ([group, flaws]) => ({ group, flaws })),
    metaUnheard: links?.meta.unheard ?? [],
    metaBroken: links?.meta.broken ?? [],
    dataUnheard: links?.data.unheard ?? [],
    dataBroken: links?.data.broken ?? [],
    syncMs: latencyToWire(speed?.syncMs),
    roundTripMs: latencyToWire(speed?.roundTripMs),
    isSlow: speed?.isSlow ?? false,
    trustedMs: Math.max(0, Math.floor(liveness.time?.trustedMs ?? 0)),
    isTimeConfirmed: liveness.time?.isConfirmed ?? false,
  };
}

function latencyToWire(ms: number | undefined): number {
  return ms === undefined ? 0 : Math.max(1, Math.round(ms));
}

export function livenessFromWire(batch: BeatBatch): LivenessReport {
  const clusterVersion = commonClusterVersion(batch.clusterVersion);
  const [diskTenant] = batch.diskTenants;
  const links = {
    meta: { unheard: batch.metaUnheard, broken: batch.metaBroken },
    data: { unheard: batch.dataUnheard, broken: batch.dataBroken },
  };
  return {
    oldestPendingSyncMs: batch.oldestPendingSyncMs,
    longestTurnMs: batch.longestTurnMs,
    diskLevel: batch.diskLevel >= 2 ? 2 : batch.diskLevel === 1 ? 1 : 0,
    isLogFull: batch.diskLevel >= LOG_FULL_LEVEL || undefined,
    encoderVersion: commonEncoderVersion(batch.encoderVersion),
    clusterVersion,
    heldVersion: batch.heldVersion === 0 ? undefined : commonClusterVersion(batch.heldVersion),
    drains: batch.drains,
    seriesLimit: seriesLimitFromWire(batch),
    diskTenant: diskTenant && { tenant: diskTenant.tenant, bytes: diskTenant.size },
    unfitReasons: new Map(batch.flaws.map(({ group, flaws }) => [group, flaws])),
    links,
    speed: { syncMs: batch.syncMs || undefined, roundTripMs: batch.roundTripMs || undefined, isSlow: batch.isSlow },
    time: batch.trustedMs === 0 ? undefined : { trustedMs: batch.trustedMs, isConfirmed: batch.isTimeConfirmed },
  };
}

function seriesLimitFromWire(batch: BeatBatch): SeriesLimitReport | undefined {
  if (batch.reachedMaxSeries === 0) return undefined;
  return {
    maxSeries: batch.reachedMaxSeries,
    tenants: batch.seriesTenants.map(({ tenant, size }) => ({ tenant, series: size })),
    acceptsOthers: batch.acceptsOtherTenants,
  };
}
