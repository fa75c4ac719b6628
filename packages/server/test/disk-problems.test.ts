import type { DiskStatus, NodeStatus } from "@ringtide/cluster";
import { expect, it } from "vitest";
import { diskRemarks } from "../src/operator/disk-problems.ts";
import { problemsOf } from "../src/operator/doctor.ts";
import { GIB, soundCluster } from "./support/cluster-facts.ts";

/** A disk with one replica of each size, in GiB. The low water mark is 1 GiB. */
function disk(directory: string, freeGiB: number, ...sizes: readonly number[]): DiskStatus {
  const replicas = sizes.map((size, i) => ({ group: 16 * (i + 1), bytes: size * GIB }));
  return { directory, freeBytes: freeGiB * GIB, totalBytes: 100 * GIB, level: freeGiB < 1 ? 1 : 0, replicas };
}

const withNode2 = (node: Partial<NodeStatus>) => soundCluster({ 2: { node } });
const diskMove = { group: 16, from: "/b", to: "/a", totalBytes: 2 * GIB, copiedBytes: GIB, isAutomatic: true };

it.each<[string, Partial<NodeStatus>]>([
  ['nodetool move-disk "data(2,0)" 2 /a', { disks: [disk("/a", 10), disk("/b", 0.5, 2, 8, 30)] }],
  ["no other disk has space", { disks: [disk("/a", 10), disk("/b", 0.5, 30)] }],
  ["or remove it from data_dirs", { disks: [disk("/a", 10, 1), disk("/b", 0.5)] }],
  ["the node is moving data(1,0) to /a", { disks: [disk("/a", 10), disk("/b", 0.5, 2)], diskMove }],
])("names a low disk, and advises: %s", (advice, status) => {
  expect(problemsOf(withNode2({ ...status, diskLevel: 1 }))).toMatchObject([
    {
      problem: "disk-low",
      text: expect.stringContaining("the disk /b of node 2 is nearly full"),
      advice: expect.stringContaining(advice),
    },
  ]);
});

it("reports a low disk without replicas, which does not stop writes", () => {
  expect(problemsOf(withNode2({ disks: [disk("/a", 10, 1), disk("/b", 0.5)] }))).toMatchObject([
    { problem: "disk-low", text: "the disk /b of node 2 is nearly full: the node writes only to its other disks" },
  ]);
});

it("reports a full log disk although all data directories have space", () => {
  expect(problemsOf(withNode2({ diskLevel: 2, disks: [disk("/a", 10), disk("/b", 10)] }))).toMatchObject([
    { problem: "disk-full", advice: expect.stringContaining("log_dir") },
  ]);
});

it("names the disk that keeps a node from starting, but only while the node is down", () => {
  const told = { node: { missingDisks: [{ node: 3, directory: "/b" }] } };
  const problems = problemsOf(soundCluster({ 1: told, 3: undefined })).filter(({ problem }) => problem !== "no-leader");
  expect(problems).toMatchObject([
    { problem: "disk-missing", advice: expect.stringContaining("mount the disk of /b") },
    { problem: "under-replicated" },
  ]);
  expect(problemsOf(soundCluster({ 1: told }))).toEqual([]);
});

it("tells a lost disk that other nodes make up for from one with the only replica", () => {
  const evidence = withNode2({ lostDisks: [{ directory: "/b", groups: [16] }] });
  const adviceWith = (members: readonly number[]) =>
    problemsOf({ ...evidence, groups: evidence.groups.map((group) => ({ ...group, members })) }).find(
      ({ problem }) => problem === "disk-lost",
    )?.advice;
  expect(adviceWith([1, 2, 3])).toContain("keep the other nodes running");
  expect(adviceWith([2])).toContain("no other node has a replica of data(1,0)");
});

it.each<[string, Partial<NodeStatus>]>([
  ["disk-empty", { disks: [disk("/a", 10), disk("/b", 10, 2)] }],
  ["disk-move", { disks: [disk("/a", 10), disk("/b", 10, 2)], diskMove }],
  ["disk-move-failed", { diskMoveFailure: { group: 16, to: "/a", code: "DISK_FULL", message: "no space" } }],
])("%s is a remark, not a problem", (remark, status) => {
  expect(problemsOf(withNode2(status))).toEqual([]);
  expect(diskRemarks(withNode2(status))).toMatchObject([{ remark }]);
});
