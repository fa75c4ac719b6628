import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { addressOf, killNode, type LocalClusterState } from "@ringtide/cli";
import {
  type CancelReport,
  type ConfigReport,
  connect,
  type DoctorReport,
  type DrainReport,
  type GroupsReport,
  type HoldersReport,
  type LogsReport,
  type MovesReport,
  type OperatorCommand,
  operate,
  type PartitionsReport,
  type RemovalReport,
  type RingReport,
  type StatusReport,
  tabletFromArrays,
  type VerifyReport,
} from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { SHORT_LOGS, SMALL_FILES } from "../../robustness/support/settings.ts";
import { endTestCluster, filesEverywhere, ledAtHome, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { type Finished, runScript, Script } from "../../support/scripts.ts";

/** The tests share this cluster, and each continues from the state that the previous one left. */
let state: LocalClusterState;

/** About 7 MiB per group, so that a move lasts 7 s and a test has time to cancel it. */
const DEVICES = Array.from({ length: 36 }, (_, i) => `root.plant.line${i}`);
const ROWS = 200;

beforeAll(async () => {
  // New replicas need a snapshot, which is sent slowly enough for a test to watch.
  const flags = { ...SMALL_FILES, ...SHORT_LOGS, snapshot_bytes_per_second: String(1024 * 1024) };
  state = await startTestCluster({ nodes: 4, replicas: 3, flags });
  const session = await connect({ addresses: rpcAddresses(state) });
  const times = Array.from({ length: ROWS }, (_, i) => i);
  const values = times.map((time) => String(time).repeat(4000).slice(0, 4000));
  for (const device of DEVICES)
    await session.insert(tabletFromArrays({ device, times, columns: [{ name: "note", type: "TEXT", values }] }));
  await session.execute("FLUSH");
  await session.close();
  await filesEverywhere(rpcAddresses(state));
  await ledAtHome(rpcAddresses(state));
});

afterAll(() => endTestCluster(state));

function ask(node: number, ...args: readonly string[]): Promise<Finished> {
  const { host, port } = addressOf(state.nodes[node - 1]?.rpc ?? "");
  return runScript("nodetool.sh", ["-h", host, "-p", String(port), ...args]);
}

async function json<T>(node: number, ...args: readonly string[]): Promise<T> {
  const { out, err } = await ask(node, "--format", "json", ...args);
  expect(out, err).not.toBe("");
  return JSON.parse(out) as T;
}

/** Sends nodetool's command without starting the program, for polling and time-critical calls. */
const question = <T>(node: number, command: OperatorCommand) =>
  operate<T>(addressOf(state.nodes[node - 1]?.rpc ?? ""), command);

/** Waits until the doctor finds these problems and no others. On a busy machine a node may be slow for a moment. */
async function findsOnly(node: number, ...expected: readonly string[]): Promise<void> {
  await eventually(`the doctor finds only: ${expected.join()}`, async () => {
    const { problems } = await question<DoctorReport>(node, { do: "doctor" });
    return isDeepStrictEqual(new Set(problems.map(({ problem }) => problem)), new Set(expected));
  });
}

it("verify finds a missing file, and reports when all replicas agree", async () => {
  expect(await ask(1, "verify")).toMatchObject({ code: 0, err: "" });
  const of = await json<VerifyReport>(1, "verify", "-sg", "root.plant");
  const states = of.groups.flatMap(({ replicas }) => replicas.map(({ state }) => state));
  expect(states.length).toBeGreaterThanOrEqual(3);
  expect(new Set(states)).toEqual(new Set(["agrees"]));
  const groups = join(state.nodes[1]?.dataDirectory ?? "", "groups");
  const [name = ""] = readdirSync(groups, { recursive: true, encoding: "utf8" }).filter((one) =>
    one.endsWith(".tsfile"),
  );
  rmSync(join(groups, name));
  const { code, out } = await ask(1, "verify");
  expect(code).toBe(1);
  expect(out).toContain(`damaged: ${basename(name)} of `);
  await eventually("the file was fetched again", async () => (await ask(1, "verify")).code === 0);
  expect(existsSync(join(groups, name))).toBe(true);
});

it("verify --advanced compares all replicas while rows are written", async () => {
  const session = await connect({ addresses: rpcAddresses(state) });
  let isDone = false;
  const writing = (async () => {
    for (let time = 0; !isDone; time++)
      for (const device of ["root.beside.a", "root.beside.b", "root.beside.c"])
        await session.insert(
          tabletFromArrays({ device, times: [time], columns: [{ name: "note", type: "TEXT", values: ["more"] }] }),
        );
  })();
  try {
    for (let round = 0; round < 3; round++) {
      const { code, out, err } = await ask(1 + round, "verify", "--advanced", "--json");
      expect({ code, err }, out).toEqual({ code: 0, err: "" });
      const { groups } = JSON.parse(out) as VerifyReport;
      expect(groups).toHaveLength(4);
      for (const { comparedAt, difference } of groups)
        expect([Number(comparedAt) > 0, difference]).toEqual([true, undefined]);
    }
  } finally {
    isDone = true;
    await writing;
    await session.close();
  }
  expect(await ask(1, "verify", "--advanced", "-sg", "root.nowhere")).toMatchObject({ code: 1, out: "" });
});

it("shows groups, slots, data placement, logs and configuration", async () => {
  const { groups } = await json<GroupsReport>(1, "slots");
  expect(groups.map((group) => Object.keys(group))).toEqual(groups.map(() => ["group", "members", "leader", "slots"]));
  expect(groups.reduce((sum, { slots }) => sum + slots, 0)).toBe(10_000);
  // Leaders are polled: after an election on a busy machine they take a moment to return to their preferred nodes.
  await expect.poll(async () => (await ask(1, "groups")).out).toMatch(/│ data\(1,0\) │ 1 +│ 1 +│ 1, 2, 3 +│/);
  // Each node has no replica of one of the groups, and must ask other nodes for that group's leader.
  for (const node of [1, 2, 3, 4])
    await expect
      .poll(async () => (await json<RingReport>(node, "ring")).groups.map(({ leader }) => leader))
      .toEqual([1, 2, 3, 4]);
  const shares = async () =>
    (await json<StatusReport>(1, "status")).nodes.map(({ replicas, leads }) => [replicas, leads]);
  await expect.poll(shares).toEqual([1, 2, 3, 4].map(() => [3, 1]));

  const held = await json<HoldersReport>(1, "host", "-p", "root.plant.line3.note");
  expect(held).toMatchObject({ storageGroup: "root.plant", device: "root.plant.line3" });
  expect((await json<HoldersReport>(1, "host", "-p", "root.plant.line3")).groups).toEqual(held.groups);
  expect((await json<HoldersReport>(1, "host", "-sg", "root.plant")).groups).toHaveLength(4);
  const range = ["-st", "2026-01-01", "-et", "2026-01-31"];
  const { partitions } = await json<PartitionsReport>(1, "partition", "-p", "root.plant.line3", ...range);
  expect(partitions).toHaveLength(5);
  expect(partitions[0]).toMatchObject({ slot: held.slot, group: held.groups[0]?.group });

  const logs = await json<LogsReport>(2, "logview");
  expect(logs.node).toBe(2);
  expect(logs.groups.map(({ group }) => group)).toEqual(["meta", "data(1,0)", "data(2,0)", "data(4,0)"]);
  expect((await ask(2, "logview", "-d")).out).toContain("  voters      1, 2, 3\n  learners    4\n");
  expect((await ask(2, "status")).out).toMatch(/│ meta +│ 4 +│ learner +│/);
  const { settings } = await json<ConfigReport>(1, "config");
  expect(settings.find(({ key }) => key === "default_replica_num")).toMatchObject({ value: "3", source: "flag" });
  expect(settings.find(({ key }) => key === "cluster_name")).toMatchObject({ source: "file" });
  await findsOnly(1);
  await expect
    .poll(() => ask(1, "doctor"))
    .toEqual({ code: 0, out: "writes survive the loss of 1 node\nnothing is wrong\n", err: "" });
});

it("shows the leader sites, and refuses a site without a node", async () => {
  expect(await ask(1, "leader-sites")).toMatchObject({ code: 0, out: "no leader sites are set: all nodes may lead\n" });
  expect((await ask(1, "leader-sites", "1.10,", "west")).err).toContain("no node is in the site '1.10': set location");
  expect(await json(1, "leader-sites", "--all")).toEqual({ sites: [], nodes: [1, 2, 3, 4], groupsElsewhere: [] });
  expect((await ask(1, "maintenance", "2", "--for", "2h")).out).toContain("node 2 is in maintenance for 2.0 h");
  expect(await json(1, "maintenance", "2", "--end")).toEqual({ node: 2, changed: true });
  expect(await json(1, "confirm-time", new Date().toISOString().slice(0, 10))).toMatchObject({ changed: false });
  expect((await ask(1, "confirm-time", "2026-02-30")).err).toContain("expected today's date as YYYY-MM-DD");
});

it("transfers leadership, and the new leader stays", async () => {
  expect(await ask(4, "transfer-leader", "data(1,0)", "2")).toMatchObject({ code: 0, out: "node 2 leads data(1,0)\n" });
  expect((await ask(4, "transfer-leader", "data(1,0)", "4")).err).toMatch(/^NOT_A_VOTER: node 4 has no replica of/);
  expect((await ask(4, "transfer-leader", "meta", "3")).out).toBe("node 3 leads meta\n");
  expect(await json<DrainReport>(3, "drain")).toEqual({ node: 3, leads: [] });
  await findsOnly(1, "node-drained");
  expect((await ask(1, "status")).out).toMatch(/│ 3 +│ \S+ +│ drained │/);
  expect((await ask(3, "drain", "--end")).out).toBe("node 3 can lead groups again\n");
  const moved = async () => (await json<GroupsReport>(1, "groups")).groups.find(({ group }) => group === "data(1,0)");
  await expect.poll(moved).toMatchObject({ leader: 2, home: 2 });
});

it("pauses, shows and cancels moves", async () => {
  await ask(1, "moves", "--pause");
  const trial = await json<RemovalReport>(1, "remove", "4", "--dry-run");
  expect(trial).toMatchObject({ node: 4, changed: false, isPaused: true });
  expect(trial.moves.map(({ from }) => from)).toEqual([[4], [4], [4]]);
  expect((await ask(1, "remove", "4")).out).toMatch(/^leaving: moves are paused/);
  const { host, port } = addressOf(state.nodes[0]?.rpc ?? "");
  const { port: metaPort } = addressOf(state.nodes[3]?.meta ?? "");
  const script = new Script("remove-node.sh", ["-h", host, "-p", `${port}`, host, `${metaPort}`]);
  await eventually("the script says why it waits", async () => script.err.includes("moves are paused: node 4"));
  await script.end();
  const { problems } = await question<DoctorReport>(1, { do: "doctor" });
  expect(problems.map(({ problem }) => problem)).toContain("moves-paused");
  await ask(1, "moves", "--resume");
  let seen: MovesReport | undefined;
  await eventually("a new replica receives files", async () => {
    seen = await question<MovesReport>(1, { do: "moves" });
    return seen.moves.some(({ replicas }) => replicas.some((one) => one.state === "files" && one.missingBytes > 0));
  });
  expect(seen).toMatchObject({ leaving: [4], isPaused: false });
  expect(seen?.msLeft).toBeGreaterThan(0);
  const { cancelled } = await question<CancelReport>(2, { do: "cancel" });
  expect(cancelled.length).toBeGreaterThan(0);
  // The node that handled the cancellation knows it immediately, and the others a moment later.
  await eventually(
    "node 1 knows that nothing moves",
    async () => (await question<MovesReport>(1, { do: "moves" })).moves.length === 0,
  );
  expect(await json<MovesReport>(1, "moves")).toMatchObject({ moves: [], isPaused: true, leaving: [4] });
  expect((await ask(1, "moves", "--cancel")).out).toMatch(/^no group was moving\nMoves are now paused: /);
  expect((await ask(1, "keep", "4")).out).toMatch(/^node 4 stays/);
  await ask(1, "moves", "--resume");
});

it("removes a node, and the others then have its data", async () => {
  const port = addressOf(state.nodes[3]?.meta ?? "").port;
  expect(await ask(1, "remove", "127.0.0.1", "1")).toMatchObject({
    code: 1,
    out: expect.stringMatching(/^not found: /) as string,
  });
  const removed = await ask(4, "remove", "127.0.0.1", String(port));
  expect(removed).toMatchObject({ code: 0, out: "removed: node 4 is no longer a member of the cluster\n" });
  expect(removed.err).toContain("removal of node 4: ");
  const session = await connect({ addresses: rpcAddresses(state).slice(0, 3) });
  for (const device of DEVICES) {
    let count = 0;
    for await (const _ of await session.execute(`SELECT note FROM ${device}`)) count++;
    expect(count, device).toBe(ROWS);
  }
  await session.close();
  const refused = await ask(1, "remove", "3");
  expect(refused.code).toBe(1);
  expect(refused.out).toMatch(/^cluster too small: without node 3 there would be 2 nodes/);
});

it("finds a node that is down, and a number of replicas that differs from the configuration", async () => {
  expect((await ask(1, "replicas", "2")).out).toMatch(/^changing to 2 replicas per slot: /);
  await eventually("all groups have two", async () => {
    const { groups } = await question<GroupsReport>(1, { do: "groups" });
    return groups.every(({ members, wanted }) => members.length === 2 && wanted === undefined);
  });
  await findsOnly(1, "replicas-differ");
  await killNode(state.directory, 3);
  const { code, out } = await ask(1, "doctor");
  expect(code).toBe(1);
  expect((await ask(1, "verify")).code).toBe(2);
  expect((await ask(1, "verify", "--advanced")).code).toBe(2);
  expect(await ask(3, "verify")).toMatchObject({ code: 2, err: expect.stringMatching(/^NET_UNREACHABLE/) as string });
  expect(out).toMatch(/^node-down: node 3 \(127.0.0.1, meta port \d+\) does not respond\n {2}→ start it/);
});

it("inspect reports the content of data files and whether they are intact, without contacting a node", async () => {
  const groups = join(state.nodes[1]?.dataDirectory ?? "", "groups");
  const whole = await runScript("nodetool.sh", ["inspect", groups, "--json"]);
  expect(whole).toMatchObject({ code: 0, err: "" });
  const files = whole.out
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as { file: string; points: number; devices: { rows: number }[] });
  const [found] = files.filter(({ devices }) => devices.some(({ rows }) => rows === ROWS));
  expect(found?.points).toBe(ROWS * (found?.devices.length ?? 0));

  const copy = join(mkdtempSync(join(tmpdir(), "ringtide-test-")), "0-0000000000000001.tsfile");
  const bytes = readFileSync(found?.file ?? "");
  bytes[100] = (bytes[100] ?? 0) ^ 1;
  writeFileSync(copy, bytes);
  const damaged = await runScript("nodetool.sh", ["inspect", copy]);
  rmSync(dirname(copy), { recursive: true });
  expect(damaged.code).toBe(1);
  expect(damaged.out).toMatch(/DAMAGED: .*checksum mismatch/);
  expect(await runScript("nodetool.sh", ["inspect", copy])).toMatchObject({
    code: 1,
    err: expect.stringMatching(/^DISK_NOT_FOUND: no such file or directory/) as string,
  });
});
