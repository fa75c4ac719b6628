import { systemClock } from "@ringtide/common/node";
import { expect, it } from "vitest";
import type { DiskLevel } from "../../src/base/liveness-report.ts";
import { LogFlushLimit } from "../../src/data/file-maintenance.ts";

const MIB = 1024 * 1024;
const peer = (id: number, recentActive = true) => ({ id, recentActive });

function make() {
  const now = { ms: 1000 };
  const own: { level: DiskLevel } = { level: 0 };
  const levels = new Map<number, DiskLevel>();
  const limit = new LogFlushLimit({
    logCloseBytes: 512 * MIB,
    diskWatch: own,
    peers: { diskLevelOf: (id) => levels.get(id) ?? 0 },
    clock: { ...systemClock, monotonicMs: () => now.ms },
  });
  return { now, own, levels, limit };
}

it("lets a group hold little of the log while the local disk is nearly full", () => {
  const { own, limit } = make();
  expect(limit.bytes([peer(2), peer(3)])).toBe(512 * MIB);
  own.level = 1;
  limit.flushing();
  expect(limit.bytes([peer(2), peer(3)])).toBe(MIB);
});

it("reacts immediately to a follower whose disk is nearly full, and then at a bounded rate", () => {
  const { now, levels, limit } = make();
  levels.set(3, 1);
  expect(limit.bytes([peer(2), peer(3)])).toBe(MIB);
  limit.flushing();
  expect(limit.bytes([peer(2), peer(3)])).toBe(64 * MIB);
  now.ms += 60_000;
  expect(limit.bytes([peer(2), peer(3)])).toBe(MIB);
});

it("ignores the last heartbeat of an offline node", () => {
  const { levels, limit } = make();
  levels.set(3, 2);
  expect(limit.bytes([peer(2), peer(3, false)])).toBe(512 * MIB);
});
