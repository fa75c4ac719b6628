import { type Clock, nullLogger } from "@ringtide/common";
import { createDisk, createMetrics, systemClock, systemRandom, zstdCompression } from "@ringtide/common/node";
import { createNet } from "@ringtide/rpc";
import { afterEach } from "vitest";
import type { SenderPorts, SenderSettings } from "../../src/index.ts";
import { Source } from "./source.ts";
import { TargetServer } from "./target.ts";

/** Returns a clock whose timers fire `times` times sooner. */
export function fasterClock(times: number): Clock {
  return { ...systemClock, setTimer: (delayMs, callback) => systemClock.setTimer(delayMs / times, callback) };
}

/** Real sockets and disks. Pauses between attempts are shorter than a second. */
export function portsOf(changes: Partial<SenderPorts> = {}): SenderPorts {
  const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });
  return {
    disk: createDisk(),
    clock: fasterClock(20),
    random: systemRandom,
    logger: nullLogger,
    compression: zstdCompression,
    net,
    netToNode: () => net,
    ...changes,
  };
}

/** Above the pauses of the rate limit and the first retries, and below the timers that watch a transfer. */
const LONGEST_SKIPPED_MS = 4000;

/**
 * For tests with a rate limit. Time passes only in the client's pauses, which take almost no real time. The bytes sent
 * therefore decide when a period ends, not the speed of the machine.
 */
export function pacedPorts(): SenderPorts {
  const ports = portsOf();
  let nowMs = 0;
  const setTimer: Clock["setTimer"] = (delayMs, callback) => {
    if (delayMs > LONGEST_SKIPPED_MS) return ports.clock.setTimer(delayMs, callback);
    const dueMs = nowMs + delayMs;
    return systemClock.setTimer(1, () => {
      nowMs = Math.max(nowMs, dueMs);
      callback();
    });
  };
  return { ...ports, clock: { ...ports.clock, monotonicMs: () => nowMs, setTimer } };
}

/** Starts a source (`edge`) and a target (`centre`), and stops both after the test. */
export function useClusters() {
  const started: (Source | TargetServer)[] = [];
  afterEach(async () => {
    for (const one of started.splice(0)) await one.stop();
  });
  return async () => {
    const { net } = portsOf();
    const source = await Source.start(net);
    started.push(source);
    const target = await TargetServer.start(net);
    started.push(target);
    const settings: SenderSettings = {
      dataDirectory: source.dataDirectory,
      targetName: "centre",
      addresses: [target.address],
      credentials: () => ({ user: "edge", password: "secret" }),
      targetPath: "root",
      storageGroups: [],
      // The groups of these tests have no leader that finds the visible rows. deletions.long.test.ts has whole nodes.
      sendsDeletions: "all",
      maxBytesPerSecond: 0,
      maxFailures: 5,
      periodMs: 600_000,
      fromStart: false,
    };
    return { source, target, settings };
  };
}
