import type { MovesReport } from "@ringtide/client";
import { requireOtherHolder } from "@ringtide/cluster";
import { VERSION } from "@ringtide/common";
import { expect, it } from "vitest";
import { movesReport } from "../src/operator/moves.ts";
import { removalReport } from "../src/operator/removal.ts";
import { GIB, MIB, soundCluster } from "./support/cluster-facts.ts";

it("reports the moves, their size and their duration when a node leaves", () => {
  const report = removalReport(soundCluster(), 4);
  expect(report.moves).toEqual([
    { group: "data(2,0)", from: [4], to: [1], bytes: 100 * MIB },
    { group: "data(3,0)", from: [4], to: [2], bytes: 100 * MIB },
    { group: "data(4,0)", from: [4], to: [3], bytes: 100 * MIB },
  ]);
  expect(report.bytes).toBe(300 * MIB);
  expect(report.ms).toBeGreaterThan(2000);
  expect(report.ms).toBeLessThan(10_000);
});

it("removes a node that is down, because the others have its data", () => {
  expect(removalReport(soundCluster({ 4: undefined }), 4).moves).toHaveLength(3);
});

it("suggests force-quorum when one of two replicas is lost", () => {
  const groups = soundCluster().groups.map((plan) => ({ ...plan, members: plan.members.slice(0, 2) }));
  expect(() => removalReport(soundCluster({ 4: undefined }, { groups, replicas: 2 }), 4)).toThrow(
    /data\(3,0\) needs a majority of the nodes 3, 4, and 4 is unavailable.*nodetool force-quorum/,
  );
});

it("names the loss when a node with the only copy of a group is down", () => {
  const groups = soundCluster().groups.map((plan) => ({ ...plan, members: [plan.home] }));
  expect(removalReport(soundCluster({}, { groups, replicas: 1 }), 4).moves).toHaveLength(1);
  expect(() => removalReport(soundCluster({ 4: undefined }, { groups, replicas: 1 }), 4)).toThrow(
    /node 4 has the only copy of data\(4,0\).*--lost 4 --accept-loss/,
  );
});

it("counts neither a replica that has lost log entries, nor the plan's members while a move changes the voters", () => {
  const leaderless = { role: "follower", leader: 0 } as const;
  const withoutLog = { 1: { replicas: leaderless }, 2: { replicas: { ...leaderless, mayVote: false } } };
  const groups = [{ group: 16, home: 1, members: [1, 2, 4], slots: 10_000 }];
  expect(() => removalReport(soundCluster({ ...withoutLog, 4: undefined }, { groups }), 4)).toThrow("could lose data");

  const moving = [{ group: 16, home: 4, members: [2], wanted: [4], slots: 10_000 }];
  const joint = { 2: { replicas: { ...leaderless, voters: [4], votersOutgoing: [2] } }, 4: undefined };
  expect(() => removalReport(soundCluster(joint, { groups: moving, replicas: 1 }), 4)).toThrow("could lose data");
});

it("removes a lost node before the survivor of a forced group has elected itself", () => {
  const groups = soundCluster().groups.map((plan) => ({ ...plan, members: [3, 4] }));
  const removal = (voters: number[], votersOutgoing: number[] = []) => {
    const replicas = { role: "follower", leader: 0, term: 100, voters, votersOutgoing } as const;
    return () => removalReport(soundCluster({ 3: { replicas }, 4: undefined }, { groups, replicas: 2 }), 4);
  };
  expect(removal([3])).not.toThrow();
  expect(removal([3, 4])).toThrow("could lose data");
  expect(removal([3], [3, 4])).toThrow("could lose data");
});

it("does not trust a replica that is the only voter of an outdated configuration", () => {
  const groups = soundCluster().groups.map((plan) => ({ ...plan, members: [2, 3, 4] }));
  const outdated = { role: "follower", leader: 0, term: 100, voters: [3] } as const;
  const pairs = groups.map((plan) => ({ ...plan, members: [3, 4] }));
  const withoutLog = { 3: { replicas: { ...outdated, mayVote: false } }, 4: undefined };
  expect(() => removalReport(soundCluster(withoutLog, { groups: pairs, replicas: 2 }), 4)).toThrow("could lose data");

  const newer = { ...outdated, term: 101, voters: [2, 3, 4], damagedFiles: 1 };
  const lagging = soundCluster({ 2: { replicas: newer }, 3: { replicas: outdated } }, { groups });
  expect(() => removalReport(lagging, 4)).toThrow("node 2 is repairing");
});

it("refuses to remove the only node that holds an upgrade", () => {
  const upgraded = { node: { version: VERSION } };
  const removal = (third: { version: string; heldVersion?: number }, clusterVersion: number) => () =>
    requireOtherHolder(soundCluster({ 1: upgraded, 2: upgraded, 3: { node: third } }, { clusterVersion }), 4, 6);
  expect(removal({ version: VERSION }, 6)).toThrow("removing node 4 would finish the upgrade");
  expect(removal({ version: VERSION }, 7)).not.toThrow();
  expect(removal({ version: VERSION, heldVersion: 6 }, 6)).not.toThrow();
  expect(removal({ version: "0.6.0" }, 6)).not.toThrow();
});

const refusals = [
  ["an unknown node", soundCluster(), 9, "NODE_UNKNOWN", "no node 9"],
  ["a cluster too small", soundCluster({}, { replicas: 4 }), 4, "CLUSTER_TOO_SMALL", "each slot has 4 replicas"],
  ["data without a majority", soundCluster({ 2: undefined, 3: undefined }), 4, "NO_LEADER", "could lose data"],
  [
    "files that are being repaired",
    soundCluster({ 2: { replicas: { damagedFiles: 1 } } }),
    4,
    "MOVE_PENDING",
    "node 2 is repairing data files",
  ],
  [
    "nodes without disk space",
    soundCluster({ 1: { node: { diskFreeBytes: GIB } } }),
    4,
    "DISK_FULL",
    "node 1 would receive",
  ],
  [
    "a full disk",
    soundCluster({ 1: { node: { diskLevel: 1 } } }),
    4,
    "CLUSTER_TOO_SMALL",
    "node 1 is low on disk space",
  ],
] as const;

it.each(refusals)("refuses because of %s", (_, facts, node, code, text) => {
  expect(() => removalReport(facts, node)).toThrow(
    expect.objectContaining({ code, message: expect.stringContaining(text) as string }) as Error,
  );
});

it("reports the progress of the new replicas of a move", () => {
  const { groups } = soundCluster();
  const moving = groups.map((plan) => (plan.home === 1 ? { ...plan, wanted: [1, 2, 4] } : plan));
  const stateWith = (changes: Parameters<typeof soundCluster>[0]): MovesReport["moves"][number] | undefined =>
    movesReport(soundCluster(changes, { groups: moving })).moves[0];
  expect(stateWith({})).toMatchObject({
    group: "data(1,0)",
    from: [3],
    to: [4],
    replicas: [{ node: 4, state: "ready" }],
  });
  expect(stateWith({ 4: undefined })?.replicas[0]).toMatchObject({ state: "down", missingBytes: 100 * MIB });
  expect(stateWith({ 4: { node: { replicas: [] } } })?.replicas[0]).toMatchObject({ state: "waits" });
  expect(stateWith({ 4: { replicas: { appliedIndex: 0 } } })?.replicas[0]).toMatchObject({ state: "waits" });
  expect(stateWith({ 4: { replicas: { appliedIndex: 4000 } } })?.replicas[0]).toMatchObject({
    state: "log",
    behind: 1000,
  });
  const incoming = {
    from: 1,
    sizeBytes: 100 * MIB,
    missingBytes: 40 * MIB,
    receivedBytes: 60 * MIB,
    ms: 6000,
    idleMs: 0,
  };
  const pulling = stateWith({ 4: { replicas: { appliedIndex: 0, incoming } } });
  expect(pulling?.replicas[0]).toMatchObject({ state: "files", missingBytes: 40 * MIB });
  expect(pulling?.msLeft).toBe(2000 + 4000); // at the rate so far
});
