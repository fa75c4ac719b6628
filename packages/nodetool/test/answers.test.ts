import type { GroupsReport, LogsReport, MovesReport, SyncReport, VerifiedReplica } from "@ringtide/client";
import { expect, it } from "vitest";
import {
  configText,
  doctorText,
  drainText,
  groupsTable,
  holdersText,
  logDetails,
  logsTable,
  movesText,
  partitionsText,
  planText,
  readOriginalForms,
  replicasText,
  slotsTable,
  syncText,
  verifyText,
} from "../src/index.ts";

const GIB = 1_073_741_824;
const LARGE = 987_654_321;

const groups: GroupsReport = {
  groups: [
    { group: "data(12,0)", members: [12, 13, 14], leader: 0, slots: 2500, home: 12, bytes: 1023 * GIB },
    { group: "data(13,0)", members: [13, 14, 15], leader: 13, slots: 2500, home: 13, bytes: 0, wanted: [13, 15, 16] },
  ],
};

const moves: MovesReport = {
  isPaused: true,
  moves: [
    {
      group: "data(13,0)",
      from: [14],
      to: [16],
      bytes: 4 * GIB,
      replicas: [{ node: 16, state: "files", bytes: 4 * GIB, missingBytes: GIB, behind: 70 }],
      msLeft: 18_000,
    },
    { group: "data(12,0)", from: [14], to: [], bytes: GIB, replicas: [], msLeft: 2000 },
  ],
  waiting: [{ group: "data(14,0)", from: [14], to: [12], bytes: 2 * GIB }],
  splitting: ["data(15,0)"],
  leaving: [14],
  missingBytes: 3 * GIB,
  msLeft: 50_000,
};

const logs: LogsReport = {
  node: 3,
  logBytes: 5 * GIB,
  groups: [
    {
      group: "data(12,0)",
      role: "follower",
      leader: 12,
      term: 9999,
      vote: 0,
      firstIndex: LARGE,
      lastIndex: LARGE,
      durableIndex: LARGE,
      commitIndex: LARGE,
      appliedIndex: LARGE,
      checkpointIndex: LARGE,
      memoryFirstIndex: LARGE,
      memoryBytes: 0,
      voters: [12, 13],
      learners: [],
      isQuiet: true,
      followers: [{ node: 13, matchIndex: LARGE, state: "replicate" }],
    },
  ],
};

const sync: SyncReport = {
  copies: [
    {
      ...{ id: "1234567890123456", name: "headquarters", state: "sends", missesDeletions: true, silentGroups: [] },
      settings: { kind: "sync", clusterName: "headquarters", address: "10.0.0.1:5555", targetPath: "root.factory7" },
      ...{ bytesBehind: 1023 * GIB, secondsBehind: 400_000, secondsSilent: 3 },
      lost: { from: "2026-01-01T00:00:00.000Z", to: "2026-01-08T00:00:00.000Z" },
      refused: { count: 2, newest: [{ path: "root.a.s", reason: "TEXT there, DOUBLE here" }] },
    },
    {
      ...{ id: "2", name: "new", settings: { kind: "sync" }, state: "waits", bytesBehind: GIB },
      ...{ missesDeletions: false, silentGroups: ["data(1,0)"], refused: { count: 0, newest: [] } },
    },
  ],
  troubles: [{ node: 3, centre: "10.0.0.1-5555", code: "UNAUTHENTICATED", text: "wrong user or password" }],
  sources: [
    {
      ...{ id: "3", clusterName: "factory9", clusterUuid: "u", targetPath: "root.factory9" },
      ...{ secondsSilent: 61, secondsBehind: 75, bytesPerSecond: 3 * 1024 },
    },
  ],
};

it("prints each result within 80 columns", () => {
  const place = { slot: 9999, group: "data(12,0)", nodes: [12, 13, 14] };
  const partitions = [{ from: "2026-01-01T00:00:00.000Z", to: "2026-01-08T00:00:00.000Z", ...place }];
  const problem = { problem: "node-down", text: "node 3 ".repeat(20), advice: "start it ".repeat(20) };
  const texts = [
    slotsTable(groups),
    groupsTable(groups),
    movesText(moves),
    logsTable(logs),
    logDetails(logs),
    partitionsText({ device: "root.home.kitchen", partitions }),
    doctorText({ problems: [problem] }),
    syncText(sync),
    holdersText("root.home.kitchen", { storageGroup: "root.home", device: "root.home.kitchen", slot: 1, ...groups }),
  ];
  for (const text of texts) for (const line of text.split("\n")) expect(line.length, line).toBeLessThanOrEqual(80);
});

it("shows running and planned moves, and what blocks them", () => {
  const text = movesText(moves);
  expect(text).toMatch(/data\(13,0\) │ 14 +│ 16 +│ files 75 % +│ 4.0 GiB │ 1.0 GiB +│ 18 s/);
  expect(text).toMatch(/data\(12,0\) │ 14 +│ none │ gives one up/);
  expect(text).toMatch(/data\(14,0\) │ 14 +│ 12 +│ planned/);
  expect(text.split("\n").slice(-4)).toEqual([
    "3.0 GiB to copy, about 50 s left",
    "to split first: data(15,0)",
    "node 14 is being removed",
    "moves are paused: run nodetool moves --resume to continue",
  ]);
  expect(movesText({ ...moves, moves: [], waiting: [], splitting: [], leaving: [], isPaused: false })).toBe(
    "no moves in progress",
  );
});

it("shows the lag and losses of sync targets, and the sync sources", () => {
  const text = syncText(sync);
  expect(text).toMatch(/headquarters │ root.factory7 │ sends │ 1023.0 GiB │ 111.1 h │ 3 s ago/);
  expect(text).toMatch(/new +│ +│ waits │ 1.0 GiB +│ all +│ unknown/);
  expect(text).toMatch(/factory9 │ root.factory9 │ 75 s +│ 61 s ago +│ 3.0 KiB\/s/);
  expect(text.split("\n").filter((line) => !/^[┌│├└]/.test(line))).toEqual([
    "headquarters: points expired before they were sent:",
    "  2026-01-01T00:00:00.000Z to 2026-01-08T00:00:00.000Z",
    "headquarters: some deletions were never sent, because too many were pending",
    "  to clear this: nodetool sync --acknowledge headquarters",
    "headquarters: 2 series were refused",
    "  root.a.s: TEXT there, DOUBLE here",
    "new: no leader responds for data(1,0)",
    "the sync client of node 3 cannot send to 10.0.0.1-5555:",
    "  UNAUTHENTICATED: wrong user or password",
  ]);
  expect(syncText({ copies: [], troubles: [], sources: [] })).toBe("this cluster has no sync targets or sources");
});

it("shows the moves of a removal or a new replication factor", () => {
  const planned = { changed: true, moves: moves.waiting, bytes: 2 * GIB, ms: 34_000 };
  expect(planText({ ...planned, node: 14, isPaused: false })).toBe(
    "removal of node 14: 1 group to move, 2.0 GiB to copy, about 34 s\n  data(14,0) moves to node 12 from 14, 2.0 GiB",
  );
  expect(replicasText(2, planned)).toContain("changing to 2 replicas per slot: 1 group to change, 2.0 GiB to copy");
  expect(replicasText(2, { ...planned, changed: false })).toBe("the cluster is already set to 2 replicas per slot");
});

it("reports whether a drained node still leads", () => {
  expect(drainText({ node: 1, leads: [] })).toMatch(/^node 1 no longer leads any group/);
  expect(drainText({ node: 1, leads: ["meta"] })).toMatch(/^node 1 still leads meta: no other node can/);
});

it("shows the source of each value, and no secret", () => {
  const settings = [
    { key: "tick_ms", value: "50", source: "default", where: "" },
    { key: "cluster_name", value: "plant", source: "file", where: "conf/ringtide-cluster.properties:3" },
    { key: "internal_secret", value: null, source: "flag", where: "" },
  ] as const;
  expect(configText({ node: 1, settings }).split("\n").slice(1)).toEqual([
    "tick_ms=50",
    "cluster_name=plant  # conf/ringtide-cluster.properties:3",
    "internal_secret=(set, not shown)  # flag",
  ]);
});

it("reads -p after host and partition as the path, as the original nodetool does", () => {
  const read = (line: string) => readOriginalForms(line.split(" ")).join(" ");
  expect(read("-h n1 -p 55560 host -p root.sg")).toBe("-h n1 -p 55560 host --path root.sg");
  expect(read("host -sg root.sg --format json")).toBe("host --storage-group root.sg --format json");
  expect(read("partition -p=root.sg.d -st 1 -et 2")).toBe("partition --path=root.sg.d --start-time 1 --end-time 2");
  expect(read("-h host status -p 55560")).toBe("-h host status -p 55560");
  expect(read("--tls-ca ca.crt --json host -p root.sg")).toBe("--tls-ca ca.crt --json host --path root.sg");
  expect(read("-p 55560 ring")).toBe("-p 55560 ring");
  expect(read("partition -path root.sg.d -m")).toBe("partition --path root.sg.d -m");
  expect(read("partition -path root.sg.d -st 1 --endtime 2")).toBe(
    "partition --path root.sg.d --start-time 1 --end-time 2",
  );
  expect(read("log -path data/log -d")).toBe("log --path data/log -d");
});

it("verify names files with a problem, and reports an inconclusive result", () => {
  const replica = { state: "agrees", files: 2, bytes: 2048, problems: [] } as const;
  const text = (...replicas: VerifiedReplica[]) =>
    verifyText({ groups: [{ group: "data(1,0)", replicas }] })
      .split("\n")
      .slice(4 + replicas.length);
  expect(text({ node: 1, ...replica }, { node: 2, ...replica })).toEqual(["all replicas agree"]);
  const orphaned = { kind: "orphaned", file: "16-1.tsfile" } as const;
  expect(text({ node: 1, ...replica, problems: [orphaned] })).toEqual([
    "orphaned: 16-1.tsfile of data(1,0) on node 1",
    "all replicas agree",
  ]);
  const damaged = { kind: "damaged", file: "16-2.tsfile" } as const;
  expect(text({ node: 1, ...replica, problems: [damaged] }, { node: 2, ...replica, state: "unknown" })).toEqual([
    "damaged: 16-2.tsfile of data(1,0) on node 1",
    expect.stringMatching(/^some replicas are damaged/),
    expect.stringMatching(/^inconclusive/),
  ]);
  const differing = { kind: "differing", file: "16-3.tsfile" } as const;
  expect(text({ node: 1, ...replica, state: "differs", problems: [differing] }).at(-1)).toMatch(/verify --advanced/);
  const everywhere = [1, 2].map((node) => ({ node, ...replica, problems: [damaged] }));
  expect(text(...everywhere).at(-1)).toMatch(/16-2.tsfile stays damaged.* nodetool repair --accept-loss 16-2.tsfile/);
});

it("verify reports how replicas differ, since when, and what happens next", () => {
  const replica = { state: "agrees", files: 2, bytes: 2048, problems: [], release: "0.3.0" } as const;
  const other = { ...replica, state: "differs", differsIn: ["schema"], release: "0.2.0" } as const;
  const text = (hasMajority: boolean, ...replicas: VerifiedReplica[]) =>
    verifyText({ groups: [{ group: "data(1,0)", replicas, comparedAt: 70, difference: { since: 61, hasMajority } }] })
      .split("\n")
      .slice(4 + replicas.length);
  expect(text(true, { node: 1, ...replica }, { node: 2, ...replica }, { node: 3, ...other })).toEqual([
    "data(1,0) diverged at or before log entry 61:",
    "  node 1 (release 0.3.0) agrees",
    "  node 2 (release 0.3.0) agrees",
    "  node 3 (release 0.2.0) differs in schema",
    "  diverged replicas will receive the state of the majority within minutes",
    expect.stringMatching(/^some replicas are damaged/),
  ]);
  expect(text(false, { node: 1, ...other }, { node: 2, ...other }).at(-1)).toMatch(/^ {2}no majority agrees/);
});

it.each([{}, { difference: { since: 61, hasMajority: true } }])(
  "verify names the operator action for a replica that is out of service: %j",
  (known) => {
    const replicas = [{ node: 3, state: "differs", staysOut: true, files: 2, bytes: 2048, problems: [] } as const];
    const text = verifyText({ groups: [{ group: "data(1,0)", replicas, ...known }] });
    expect(text).toMatch(/data\(1,0\) on node 3 .* stays out of service.* nodetool repair --full --node 3/);
    expect(text).not.toMatch(/within minutes|automatically/);
  },
);

it("verify --advanced is inconclusive when a group was not compared", () => {
  const replicas = [{ node: 1, state: "agrees", files: 2, bytes: 2048, problems: [] } as const];
  const question = { isAdvanced: true } as const;
  expect(verifyText({ groups: [{ group: "data(1,0)", replicas, comparedAt: 5 }] }, question)).toMatch(/agree$/);
  expect(verifyText({ groups: [{ group: "data(1,0)", replicas }] }, question)).toMatch(/\ninconclusive: a group/);
});

it("shows no written points for InfluxQL, which only reads", () => {
  const refused = [
    { reason: "SQL_SYNTAX", example: "found GROUP", count: 1, agoMs: 4000, node: 2, advice: "Do this." },
  ];
  const protocols = [{ protocol: "influxql", points: 0, refused, adjusted: [] }];
  expect(doctorText({ problems: [], protocols }).split("\n").slice(1, 3)).toEqual([
    "InfluxQL:",
    "  1 refused (SQL_SYNTAX), last 4 s ago on node 2: found GROUP",
  ]);
});

it("shows the counters of the protocols above doctor's verdict, and escapes their examples", () => {
  const events = { count: 1200, agoMs: 4000, node: 2, advice: "Do this." };
  const refused = [{ ...events, reason: "PATH_INVALID", example: "a\u001b[2J" }];
  const adjusted = [{ ...events, reason: "timeTruncated", example: "line 1" }];
  const protocols = [{ protocol: "line", points: 5000, writtenAgoMs: 2000, refused, adjusted }];
  expect(doctorText({ problems: [], protocols }).split("\n")).toEqual([
    "HTTP and MQTT since the nodes started:",
    "line protocol: 5,000 points written, last 2 s ago",
    "  1,200 refused (PATH_INVALID), last 4 s ago on node 2: a\\u001b[2J",
    "    → Do this.",
    "  1,200 adjusted (timeTruncated), last 4 s ago on node 2: line 1",
    "    → Do this.",
    "",
    "nothing is wrong",
  ]);
});

it("doctor prints problems, then notes, then counters, and its verdict last", () => {
  const text = doctorText({
    problems: [{ problem: "node-down", text: "a", advice: "b", commands: [] }],
    remarks: [{ remark: "disk-empty", text: "c", advice: "d" }],
    protocols: [{ protocol: "line", points: 1, refused: [], adjusted: [] }],
  });
  expect(text).toMatch(/^node-down: a\n.*\nnote: c\n.*\n\nHTTP and MQTT.*\nline protocol.*\n\n1 problem$/);
});

it("doctor says which site the cluster can lose before its verdict", () => {
  const linesOf = (...stopped: string[][]) => {
    const sites = stopped.map((wouldStop, i) => ({ site: "abc".charAt(i), nodes: [i + 1], wouldStop }));
    return doctorText({ problems: [], sites }).split("\n");
  };
  expect(linesOf([], [], [])).toEqual(["writes survive the loss of any one site", "nothing is wrong"]);
  expect(linesOf(["meta", "data(1,0)"], [], []).slice(0, 2)).toEqual([
    "losing site a would stop meta, data(1,0)",
    "writes survive the loss of site b or c",
  ]);
  expect(linesOf(["meta"], ["meta"])).toContain("the loss of any site stops writes");
});
