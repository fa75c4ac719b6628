import { dataGroup } from "@ringtide/common";
import { expect, it } from "vitest";
import { problemsOf, remarksOf } from "../src/operator/doctor.ts";
import type { Evidence } from "../src/operator/facts.ts";
import { GIB, MIB, soundCluster } from "./support/cluster-facts.ts";

it("finds no problems in a healthy cluster", () => {
  expect(problemsOf(soundCluster())).toEqual([]);
});

const sound = soundCluster();
const [first, ...others] = sound.groups as [Evidence["groups"][number], ...Evidence["groups"][number][]];
const settings = (changes: object) => ({
  node: { settings: { ...sound.statuses.get(1)?.settings, ...changes } as never },
});
const located = (places: readonly string[]) =>
  sound.nodes.map((node, i) => ({ ...node, location: places[i] as string }));
const incoming = (idleMs: number) => ({
  from: 2,
  sizeBytes: GIB,
  missingBytes: MIB,
  receivedBytes: MIB,
  ms: 20_000,
  idleMs,
});

/** Each problem, injected on its own, with the text that doctor must report. */
const PLANTED: readonly (readonly [problem: string, evidence: Evidence, text: string])[] = [
  ["node-down", soundCluster({ 3: undefined }), "node 3 (127.0.0.1, meta port 9003) does not respond"],
  ["disk-low", soundCluster({ 2: { node: { diskLevel: 1, diskFreeBytes: 700 * MIB } } }), "node 2 is nearly full"],
  ["disk-full", soundCluster({ 2: { node: { diskLevel: 2, diskFreeBytes: 0 } } }), "node 2 is full"],
  ["disk-hangs", soundCluster({ 2: { node: { oldestPendingSyncMs: 2500 } } }), "not finished a write for 2.5 s"],
  ["node-busy", soundCluster({ 4: { node: { longestTurnMs: 1500 } } }), "node 4 stalled for 1.5 s"],
  ["clocks-differ", soundCluster({ 4: { node: { wallMs: 1_800_000_090_000 } } }), "the clock of node 4 is 90 s fast"],
  [
    "node-slow",
    soundCluster({ 2: { node: { slow: { cause: "disk", ms: 120.4, othersMs: 2 } } } }),
    "the disk of node 2 is slow: a sync takes 120 ms, compared with 2 ms",
  ],
  [
    "link-broken",
    soundCluster({ 3: { node: { brokenLinks: [{ from: 2, to: 1, port: "data" }] } } }),
    "the link between nodes 1 and 2 is broken: node 1 does not receive the other's messages on the data port",
  ],
  [
    "link-broken",
    soundCluster({ 1: { node: { unheard: [2] } }, 2: { node: { unheard: [1] } } }),
    "neither receives the other's messages",
  ],
  [
    "link-broken",
    soundCluster({ 2: { node: { brokenLinks: [{ from: 2, to: 1, port: "data", cause: "handshake" }] } } }),
    "heartbeats pass, but new connections stall during their handshake",
  ],
  [
    "transfer-no-space",
    soundCluster({
      2: { node: { spaceShortages: [{ group: 16, directory: "/a", neededBytes: MIB, missingBytes: 1 }] } },
    }),
    "node 2 has no space for",
  ],
  ["node-drained", soundCluster({ 1: { node: { drains: true } } }), "node 1 was drained"],
  [
    "no-secret",
    soundCluster({ 2: settings({ bindHost: "0.0.0.0" }) }),
    "node 2 can be reached from other machines, and the cluster still accepts the protocol of 0.6.0 without a secret",
  ],
  [
    "no-password",
    soundCluster({ 2: settings({ bindHost: "0.0.0.0", hasSecret: true }) }, { isOpen: true }),
    "root has its initial password",
  ],
  [
    "tls-differs",
    soundCluster({ 2: settings({ tls: "optional" }) }),
    "tls is off on nodes 1, 3, 4; optional on node 2",
  ],
  ["replicas-differ", soundCluster({ 3: settings({ replicas: 2 }) }), "default_replica_num is 2 on node 3"],
  ["versions-differ", soundCluster({ 4: { node: { version: "0.3.0" } } }), "0.2.0 on nodes 1, 2, 3; 0.3.0 on node 4"],
  [
    "replica-stopped",
    soundCluster({ 3: { replicas: { stopped: "DISK_IO: gone" } } }),
    "on node 3 has stopped: DISK_IO: gone",
  ],
  [
    "files-damaged",
    soundCluster({ 3: { replicas: { damagedFiles: 2 } } }),
    "2 data files of data(1,0) on node 3 are damaged",
  ],
  [
    "wrong-address",
    soundCluster({ 1: { node: { wrongAddresses: [{ node: 3, address: "c:9003", found: "node 2" }] } } }),
    "node 2 answers at c:9003, the address of node 3, when node 1 calls it",
  ],
  ["node-stale", soundCluster({ 1: { node: { olderCopies: [2] } }, 2: undefined }), "node 2 cannot start: its data"],
  ["replica-out", soundCluster({ 3: { replicas: { differs: "out" } } }), "on node 3 diverged from the majority twice"],
  [
    "repair-blocked",
    soundCluster({ 1: { replicas: { isSuspect: true, firstIndex: 3000 } }, 3: { replicas: { lastIndex: 2000 } } }),
    "data(1,0) on node 3 needs a snapshot, but the leader's replica on node 1 differed",
  ],
  [
    "repair-blocked",
    soundCluster({ 1: { replicas: { isSuspect: true, gaveUncompared: true } }, 3: undefined }),
    "may only be copies of each other",
  ],
  ["scrub-behind", soundCluster({ 4: { node: { scrubBehindMs: 9 * 86_400_000 } } }), "node 4 is 9 days late"],
  [
    "state-differs",
    soundCluster({
      1: { replicas: { stateDigests: [{ index: 70, digest: "a" }] } },
      2: { replicas: { stateDigests: [{ index: 70, digest: "a" }] } },
      3: { replicas: { stateDigests: [{ index: 70, digest: "b" }] } },
    }),
    "diverged at entry 70 or earlier: nodes 1, 2 against node 3",
  ],
  [
    "replica-behind",
    soundCluster({ 3: { replicas: { appliedIndex: 1000 } } }),
    "on node 3 is not catching up: it is 4000 entries behind",
  ],
  [
    "replica-behind",
    soundCluster({ 3: { replicas: { appliedIndex: 1000, serves: false, incoming: incoming(60_000) } } }),
    "on node 3 is not catching up",
  ],
  [
    "too-few-replicas",
    soundCluster(
      { 3: { node: { diskLevel: 1 } }, 4: undefined },
      { groups: [{ ...first, members: [1, 2] }, ...others] },
    ),
    "data(1,0) has 2 of 3 replicas",
  ],
  [
    "same-place",
    soundCluster({}, { nodes: located(["a", "a", "b", "c"]), isPaused: true }),
    "replicas of data(1,0) share a site, rack or machine",
  ],
  [
    "same-place",
    soundCluster({}, { nodes: located(["a/1", "a/1", "b/1", "b/2"]), isPaused: true }),
    "replicas of data(1,0) share a site, rack or machine",
  ],
  ["moves-paused", soundCluster({}, { isPaused: true }), "moves are paused"],
  [
    "move-stuck",
    soundCluster({ 4: undefined }, { groups: [{ ...first, wanted: [1, 2, 4] }, ...others] }),
    "the move of data(1,0) to node 4 is stuck: the node is down",
  ],
  [
    "removal-stuck",
    soundCluster(
      { 3: undefined },
      { nodes: sound.nodes.map((node) => (node.id === 4 ? { ...node, isLeaving: true } : node)) },
    ),
    "node 4 cannot leave: no other node can take its replicas of",
  ],
];

it.each(PLANTED)("reports an injected problem: %s", (problem, evidence, text) => {
  const found = problemsOf(evidence).filter((one) => one.problem === problem);
  expect(found.map((one) => one.text).join("\n")).toContain(text);
  for (const { advice, commands = [] } of found) {
    expect(advice).not.toBe("");
    expect(commands).not.toEqual([]);
  }
});

it("names the nodes to start when groups have no majority", () => {
  const found = problemsOf(soundCluster({ 1: undefined, 2: undefined }));
  expect(found[0]?.problem).toBe("node-down");
  const majority = found.filter(({ text }) => text.includes("no majority"));
  expect(majority).toHaveLength(1);
  expect(majority[0]).toMatchObject({
    problem: "no-leader",
    text: expect.stringMatching(/data\(1,0\).* no majority .*: start node 1 on 127.0.0.1, node 2 on 127.0.0.1$/),
    commands: [1, 2].map((id) => `sbin/start-node.sh  # on 127.0.0.1, with the directory and flags of node ${id}`),
  });
});

it("advises force-quorum when the replicas that could elect a leader have lost entries", () => {
  const leaderless = { role: "follower", leader: 0 } as const;
  const distrusted = { replicas: { ...leaderless, mayVote: false } };
  const evidence = soundCluster({ 1: distrusted, 2: distrusted, 3: { replicas: leaderless } }, { groups: [first] });
  expect(problemsOf(evidence).filter(({ problem }) => problem === "no-leader")).toMatchObject([
    {
      text: expect.stringMatching(/no majority .*: the logs of nodes 1, 2 lack entries$/),
      advice: expect.stringContaining("nodetool force-quorum"),
      commands: [expect.stringMatching(/ force-quorum$/)],
    },
  ]);
});

it("gives a command the address, the CA file and the user that it needs", () => {
  const nodes = sound.nodes.map((node) => ({ ...node, addresses: { ...node.addresses, host: `db${node.id}` } }));
  const installation = { self: 1, tlsAuthorities: "/my certs/ca.crt" };
  const evidence = { ...soundCluster({ 2: { node: { drains: true } } }, { nodes, isOpen: false }), installation };
  expect(problemsOf(evidence).flatMap(({ commands }) => commands)).toEqual([
    `sbin/nodetool.sh -h db2 -p ${nodes[1]?.addresses.clientPort} --tls-ca "/my certs/ca.crt" -u root drain --end`,
  ]);
});

const namesOf = (evidence: Evidence) => problemsOf(evidence).map(({ problem }) => problem);

it("reports a group that is about to gain a replica, but not one that is about to leave a node", () => {
  expect(problemsOf(soundCluster({}, { groups: [{ ...first, members: [1, 2] }, ...others] }))).toMatchObject([
    { problem: "under-replicated", text: "data(1,0) has 2 of 3 replicas up to date: copying has not started" },
  ]);
  const nodes = sound.nodes.map((node) => (node.id === 4 ? { ...node, isLeaving: true as const } : node));
  expect(problemsOf(soundCluster({}, { nodes }))).toEqual([]);
});

it("reports replicas that are catching up as missing, but not as stuck", () => {
  const behind = soundCluster({ 3: { replicas: { appliedIndex: 1000, serves: false } } });
  const earlier = soundCluster({ 3: { replicas: { appliedIndex: 900, serves: false } } }).statuses;
  expect(namesOf({ ...behind, earlier })).toEqual(["under-replicated"]);
  const receives = { appliedIndex: 1000, serves: false, incoming: incoming(100) };
  expect(namesOf(soundCluster({ 3: { replicas: receives } }))).toEqual(["under-replicated"]);
});

it("blames no link for a node that is down or has just started", () => {
  const unheard = { node: { unheard: [2] } };
  const down = soundCluster({ 1: unheard, 2: undefined });
  expect(namesOf(down)).not.toContain("link-broken");
  expect(namesOf(soundCluster({ 1: unheard }, { earlier: down.statuses }))).toEqual([]);
});

it("does not report nodes that are deliberately far apart", () => {
  expect(problemsOf(soundCluster({ 2: settings({ bindHost: "0.0.0.0", hasSecret: true }) }))).toEqual([]);
  expect(problemsOf(soundCluster({}, { nodes: located(["a", "b", "c", "d"]) }))).toEqual([]);
  expect(dataGroup(1, 0)).toBe(first.group);
});

it("does not report the groups that a split has just created, unless they stay without a leader", () => {
  const electing = { replicas: { leader: 0, role: "follower", serves: false } } as const;
  const evidence = soundCluster({ 1: electing, 2: electing, 3: electing }, { groups: [first] });
  const ofGroup = (forming: readonly number[]) =>
    problemsOf({ ...evidence, forming }).filter(({ text }) => text.includes("data(1,0)"));
  expect(ofGroup([first.group])).toEqual([]);
  expect(ofGroup([]).map(({ problem }) => problem)).toEqual(["no-leader", "under-replicated"]);
});

it("only notes an added node that does not respond yet, although the meta group wants its vote", () => {
  const voting = { replicas: { voters: [1, 2, 3] } };
  const plan = { groups: [first], wantedMetaVoters: [1, 2, 3, 4] };
  const evidence = soundCluster({ 1: voting, 2: voting, 3: voting, 4: undefined }, plan);
  expect(problemsOf({ ...evidence, starting: [4] })).toEqual([]);
  expect(remarksOf({ ...evidence, starting: [4] })).toContainEqual(expect.objectContaining({ remark: "node-joining" }));
  expect(problemsOf(evidence).map(({ problem }) => problem)).toEqual(["node-down", "under-replicated"]);
});
