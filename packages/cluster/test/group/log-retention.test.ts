import { describe, expect, it } from "vitest";
import type { DiskLevel } from "../../src/base/liveness-report.ts";
import { firstIndexToKeep, retentionByRoom } from "../../src/group/log-retention.ts";

const limits = { logRetainBytes: 1000, logRetainEntries: 100 };

function kept(status: { firstIndex: number; lastIndex: number; allMatch: number }, pinned?: number, logBytes = 0) {
  const checkpoint = status.lastIndex - 10;
  return firstIndexToKeep(status, checkpoint, pinned, logBytes, limits);
}

describe("the log is kept", () => {
  it("from the position of the slowest replica on, within the limits", () => {
    expect(kept({ firstIndex: 5000, lastIndex: 5080, allMatch: 5010 })).toBe(5011);
    expect(kept({ firstIndex: 5000, lastIndex: 5120, allMatch: 5010 })).toBe(5111);
    expect(kept({ firstIndex: 5000, lastIndex: 5080, allMatch: 5010 }, undefined, 1001)).toBe(5071);
  });

  it("for a replica that a new leader knows nothing about, while the log itself is within the limits", () => {
    expect(kept({ firstIndex: 5000, lastIndex: 5080, allMatch: 0 })).toBe(1);
    expect(kept({ firstIndex: 5000, lastIndex: 5120, allMatch: 0 })).toBe(5111);
  });

  it("after a snapshot that is being sent, whatever the limits say", () => {
    expect(kept({ firstIndex: 5000, lastIndex: 5120, allMatch: 5010 }, 5050)).toBe(5051);
  });

  it("only for a snapshot that is being sent, while the disk is nearly full", () => {
    const status = { firstIndex: 5000, lastIndex: 5080, allMatch: 5010 };
    const disk: { level: DiskLevel } = { level: 0 };
    const byRoom = retentionByRoom(limits, disk);
    const first = (pinned?: number) => firstIndexToKeep(status, 5070, pinned, 1, byRoom);
    expect(first()).toBe(5011);
    disk.level = 1;
    expect(first()).toBe(5071);
    expect(first(5050)).toBe(5051);
  });
});
