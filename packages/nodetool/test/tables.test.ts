import type { RingReport, StatusReport } from "@ringtide/client";
import { expect, it } from "vitest";
import { fullStatus, ringTables, shortStatus } from "../src/index.ts";

const cluster = { uuid: "a1b2", name: "plant", replicas: 3 };
const place = (node: number) => ({
  node,
  host: `n${node}.example`,
  metaPort: 9003,
  dataPort: 40010,
  clientPort: 55560,
});

const status: StatusReport = {
  cluster,
  answeredBy: 1,
  sessions: 0,
  nodes: [1, 2, 3].map((node) => ({
    ...place(node),
    alive: node !== 2,
    version: node === 1 ? "0.2.0" : null,
    longestTurnMs: null,
    oldestPendingSyncMs: null,
    diskLevel: node === 1 ? 1 : null,
    diskFreeBytes: node === 1 ? 700 * 1_048_576 : null,
    ...(node === 1 && { leads: 1, replicas: 3, fileBytes: 3 * 1_048_576, logBytes: 2048 }),
  })),
  groups: [
    {
      group: "data(1,0)",
      leader: 0,
      term: 4,
      replicas: [
        {
          node: 1,
          alive: true,
          role: "candidate",
          term: 4,
          commitIndex: 70,
          appliedIndex: 69,
          lastIndex: 71,
          checkpointIndex: 60,
          leaderChanges: 2,
          serves: false,
        },
        { node: 2, alive: false },
        { node: 3, alive: true, role: "follower", serves: false, stopped: "DISK_IO: the disk failed" },
      ],
    },
  ],
};

const ring: RingReport = {
  cluster,
  slotStrategy: { name: "device-hash", slotCount: 10_000, salt: 0 },
  nodes: [place(2), place(1)],
  groups: [{ group: "data(2,0)", header: 2, members: [2, 1], leader: 1, slots: 5000 }],
};

/** The cells of each row, without the table's lines. */
function cells(text: string): string[][] {
  return text
    .split("\n")
    .filter((line) => line.startsWith("│"))
    .map((line) =>
      line
        .split("│")
        .slice(1, -1)
        .map((cell) => cell.trim()),
    );
}

it("names a single replica in the singular", () => {
  const single = { ...status, cluster: { ...status.cluster, replicas: 1 } };
  for (const text of [shortStatus(single), fullStatus(single)]) expect(text).toContain(", 1 replica, as node 1");
});

it("shows versions, free disk and how far behind each replica is, and names problems in words", () => {
  const text = shortStatus(status);
  expect(text.split("\n")[0]).toBe("Cluster plant, 3 replicas, as node 1 sees it");
  expect(cells(text)).toEqual([
    ["Node", "Clients", "State", "Version", "Free disk"],
    ["1", "n1.example:55560", "up", "0.2.0", "0.7 GiB LOW"],
    ["2", "n2.example:55560", "DOWN", "", ""],
    ["3", "n3.example:55560", "up", "?", ""],
    ["Node", "Replicas", "Leads", "Data", "Log", "Write waits"],
    ["1", "3", "1", "3.0 MiB", "2.0 KiB", "0 ms"],
    ["Group", "Node", "Role", "Term", "Applied", "Behind", "Serves"],
    ["data(1,0)", "1", "candidate", "4", "69", "1", "not yet"],
    ["data(1,0)", "2", "DOWN", "", "", "", ""],
    ["data(1,0)", "3", "STOPPED", "", "", "", "not yet"],
  ]);
  expect(text.split("\n").slice(-2)).toEqual([
    "data(1,0) has no leader, and accepts no writes",
    "data(1,0) has stopped on node 3: DISK_IO: the disk failed",
  ]);
});

it("prints the cluster's warnings", () => {
  const text = shortStatus({ ...status, warnings: ["everybody may do everything"] });
  expect(text).toContain("\neverybody may do everything\n");
});

it("reports joining, leaving and drained nodes, and slow disks", () => {
  const nodes = status.nodes.map((node) => ({
    ...node,
    alive: true,
    oldestPendingSyncMs: node.node === 3 ? 700 : 0,
    ...[{ isLeaving: true, replicas: 2 }, { isJoining: true }, { drains: true }][node.node - 1],
  }));
  const text = shortStatus({ ...status, nodes, groups: [] });
  expect(
    cells(text)
      .map((row) => row[2])
      .slice(0, 4),
  ).toEqual(["State", "leaves", "joins", "drained"]);
  expect(text.split("\n").slice(-3)).toEqual([
    "node 1 is being removed, and still has 2 replicas",
    "node 2 is joining, and is receiving its first replicas",
    "node 3 has a slow disk: a write has been pending for 700 ms",
  ]);
});

it("does not guess versions when the answering node is older than 0.2", () => {
  const nodes = status.nodes.map(({ version: _version, ...node }) => node);
  expect(cells(shortStatus({ ...status, nodes })).map((row) => row[3])).toEqual(
    expect.arrayContaining(["Version", "?", "", "?"]),
  );
});

it("--full shows everything known of nodes and replicas", () => {
  const text = fullStatus(status);
  expect(text.split("\n")[0]).toBe("Cluster plant (a1b2), 3 replicas, as node 1 sees it");
  expect(cells(text)).toEqual([
    ["Node", "Address", "Meta", "Data", "Client", "State", "Version", "Disk"],
    ["1", "n1.example", "9003", "40010", "55560", "up", "0.2.0", "LOW, 700 MiB free"],
    ["2", "n2.example", "9003", "40010", "55560", "DOWN", "", ""],
    ["3", "n3.example", "9003", "40010", "55560", "up", "?", ""],
    ["Group", "Leader", "Node", "Role", "Term", "Commit", "Applied", "Last", "Checkpoint", "Serves", "Elections"],
    ["data(1,0)", "none", "1", "candidate", "4", "70", "69", "71", "60", "not yet", "2"],
    ["data(1,0)", "none", "2", "DOWN", "", "", "", "", "", "", ""],
    ["data(1,0)", "none", "3", "STOPPED DISK_IO: the disk failed", "", "", "", "", "", "not yet", ""],
  ]);
});

it("fits 80 columns with long host names and large log positions", () => {
  const old: StatusReport = {
    ...status,
    nodes: status.nodes.map((node) => ({
      ...node,
      host: `ringtide-${node.node}.eu-central-1.compute.internal`,
      diskLevel: 2,
      diskFreeBytes: 1023 * 1_073_741_824,
    })),
    groups: [
      {
        group: "data(12,0)",
        leader: 1,
        term: 9999,
        replicas: [1, 2].map((node) => ({
          node,
          alive: true,
          role: "preCandidate",
          term: 9999,
          commitIndex: 98_765_432_101,
          appliedIndex: 98_765_432_101 - (node - 1) * 123_456,
          serves: false,
        })),
      },
    ],
  };
  for (const text of [shortStatus(status), shortStatus(old), ringTables(ring)]) {
    for (const line of text.split("\n")) expect(line.length).toBeLessThanOrEqual(80);
  }
  expect(shortStatus(old)).toMatch(/│ ringtide-1.eu-central-1.comput │.*\n│ +│ e.internal:55560 /);
});

it("shows the ring in its order, and the slots of each group", () => {
  const text = ringTables(ring);
  expect(text.split("\n")[0]).toBe("Cluster plant: 10000 slots by device-hash");
  expect(cells(text)).toEqual([
    ["Ring", "Node", "Address", "Meta", "Data", "Client"],
    ["1", "2", "n2.example", "9003", "40010", "55560"],
    ["2", "1", "n1.example", "9003", "40010", "55560"],
    ["Group", "Home", "Members", "Leader", "Slots"],
    ["data(2,0)", "2", "2, 1", "1", "5000"],
  ]);
});
