/* Groups name each device of a tag set once, and the coordinator merges their rows by the ranks of those names. */

import { isDeepStrictEqual } from "node:util";
import { encodedMessage } from "@ringtide/common";
import { tableCopiesCache } from "@ringtide/query";
import { DataType, TagColumn, valuesIn } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { SetsMessage } from "../src/model.ts";
import { decodeMessage } from "../src/wire/message.ts";
import { alter, clusterOf, devicesOfGroup, openEngines, write } from "./fleet-support.ts";
import type { Engines } from "./support/engines.ts";
import { FailingCluster, onceAfter } from "./support/failing-cluster.ts";
import { GROUPS, groupOf, TestCluster } from "./support/test-cluster.ts";

const TIMES = 24;
/** Paths order hosts by rack first, and many devices have their first row late. */
const HOSTS = Array.from({ length: 400 }, (_, at) => ({
  name: `h${at}`,
  path: `root.g.m.rack:r${at % 2}.host:h${at}`,
  rack: `r${at % 2}`,
  times: Array.from({ length: TIMES }, (_, time) => time).filter((time) => time >= (at * 7) % 16),
}));

async function openFleet(): Promise<Engines> {
  const engines = await openEngines();
  for (const { path, times } of HOSTS) write(engines, path, BigInt(times[0] as number), ["v", DataType.DOUBLE, times]);
  return engines;
}

/** The time, the host and the value of each row. */
function expectedRows(isDescending: boolean, isByRack = false): unknown[] {
  const rows = HOSTS.flatMap((host) => host.times.map((time) => ({ ...host, time })));
  rows.sort((a, b) => a.time - b.time || (a.path < b.path ? -1 : 1));
  if (isDescending) rows.reverse();
  if (isByRack) rows.sort((a, b) => a.rack.localeCompare(b.rack));
  return rows.map(({ time, name, rack }) => ({
    time: BigInt(time),
    values: [...(isByRack ? [rack] : []), name, time],
  }));
}

/** Compares row by row, because a diff of thousands of rows takes a minute. */
function expectRows({ rows }: { readonly rows: readonly unknown[] }, expected: readonly unknown[]): void {
  expect(rows.length).toBe(expected.length);
  const at = rows.findIndex((row, place) => !isDeepStrictEqual(row, expected[place]));
  expect(rows[at], `row ${at}`).toEqual(expected[at]);
}

/** Returns the list to which the messages of the remote groups are added. */
function recordMessages(cluster: TestCluster): SetsMessage[] {
  const messages: SetsMessage[] = [];
  const run = cluster.run.bind(cluster);
  cluster.run = async function* (...request) {
    for await (const sent of run(...request)) {
      const message = decodeMessage(encodedMessage(sent));
      if (message.kind === "sets" && !cluster.isLocal(request[0])) messages.push(message);
      yield sent;
    }
  };
  return messages;
}

const SELECT = "SELECT TAGS(host), v FROM root.g.m.**";

it("sends each name once, unless a node of 0.6.0 may coordinate", async () => {
  const engines = await openFleet();
  const remote = HOSTS.filter(({ path }) => !clusterOf(engines).isLocal(groupOf(path))).map(({ path }) => path);
  for (const clusterVersion of [6, 7]) {
    const cluster = clusterOf(engines, { clusterVersion, maxMemoryBytes: 1 << 20, tableCopies: undefined });
    const messages = recordMessages(cluster);
    expectRows(await cluster.rows(`${SELECT} ALIGN BY TAGS()`), expectedRows(false));
    expect(messages.length).toBeGreaterThan(4);
    expect(new Set(messages.map(({ numbering }) => numbering !== undefined))).toEqual(new Set([clusterVersion === 7]));
    if (clusterVersion === 7) expect(messages.flatMap(({ devices }) => devices).sort()).toEqual(remote.sort());
  }
});

it("starts its numbers again when the coordinator has no room for more names", async () => {
  const cluster = clusterOf(await openFleet(), { maxMemoryBytes: 128 * 1024, tableCopies: undefined });
  const messages = recordMessages(cluster);
  expectRows(await cluster.rows(`${SELECT} ALIGN BY TAGS()`), expectedRows(false));
  expect(messages.filter(({ numbering }) => numbering?.known === 0).length).toBeGreaterThan(TIMES);
});

it.each([
  ["", "", 2 << 20],
  ["ORDER BY TIME DESC", "", 2 << 20],
  ["", "rack", 2 << 20],
  ["ORDER BY TIME DESC", "rack", 64 << 20],
])("orders rows of one time by path: %s by (%s)", async (order, key, maxMemoryBytes) => {
  const engines = await openFleet();
  for (const settings of [{ maxMemoryBytes }, { maxMemoryBytes, tableCopies: undefined }]) {
    const cluster = clusterOf(engines, settings);
    // The second run adds devices to the order that the first has left.
    for (const where of ["WHERE time < 9", ""]) {
      const result = await cluster.rows(`${SELECT} ${where} ${order} ALIGN BY TAGS(${key})`);
      const all = expectedRows(order !== "", key !== "") as { readonly time: bigint }[];
      expectRows(result, where === "" ? all : all.filter(({ time }) => time < 9n));
    }
  }
});

it("a resumed read has the same rows, although the next replica numbers the devices differently", async () => {
  const first = clusterOf(await openFleet());
  for (const messages of [2, 3, 4]) {
    for (const settings of [{ maxMemoryBytes: 1 << 20 }, { maxMemoryBytes: 1 << 20, tableCopies: undefined }]) {
      const cluster = Object.assign(new FailingCluster(first, onceAfter(messages)), settings);
      expectRows(await cluster.rows(`${SELECT} ALIGN BY TAGS()`), expectedRows(false));
      expect(cluster.failures).toBe(3);
    }
  }
});

const LAST_ROWS = `${SELECT} ORDER BY TIME DESC LIMIT 1 ALIGN BY TAGS(host)`;

/** Returns the same rows as a cluster without copies of tables, and the paths that the remote groups have sent. */
async function sentPaths(cluster: TestCluster, messages: SetsMessage[], sql: string): Promise<string[]> {
  const plain = Object.assign(new TestCluster([...cluster.readers.values()], ["root.g"]), { tableCopies: undefined });
  expectRows(await cluster.rows(sql), (await plain.rows(sql)).rows);
  return messages.splice(0).flatMap(({ devices }) => devices);
}

it("sends each path once for all statements, and later only those of new devices", async () => {
  const engines = await openFleet();
  const cluster = clusterOf(engines);
  const messages = recordMessages(cluster);
  const remote = HOSTS.filter(({ path }) => !cluster.isLocal(groupOf(path)));
  expect(await sentPaths(cluster, messages, LAST_ROWS)).toHaveLength(remote.length);
  expect(await sentPaths(cluster, messages, LAST_ROWS)).toEqual([]);
  expect(await sentPaths(cluster, messages, `${SELECT} WHERE TAGS(rack) = 'r1' ALIGN BY TAGS()`)).toEqual([]);
  const added = devicesOfGroup(2, "root.g.m.rack:r0.host:a", GROUPS[1]);
  for (const path of added) write(engines, path, 3n, ["v", DataType.DOUBLE, [1]]);
  expect((await sentPaths(cluster, messages, `${SELECT} ALIGN BY TAGS()`)).sort()).toEqual(added);
});

it("sends no table for a few of its devices, or if the coordinator has no room for it", async () => {
  const engines = await openFleet();
  const roomy = clusterOf(engines);
  const small = clusterOf(engines, { tableCopies: tableCopiesCache(64 * 1024) });
  for (const [cluster, sql] of [
    [roomy, `${SELECT} WHERE TAGS(host) IN ('h1', 'h2', 'h3', 'h4') ALIGN BY TAGS()`],
    [small, LAST_ROWS],
  ] as const) {
    const messages = recordMessages(cluster);
    await cluster.rows(sql);
    expect(new Set(messages.map(({ numbering }) => numbering?.tableId))).toEqual(new Set([undefined]));
  }
});

it("a copied table serves no other replica, and hides no stored tag", async () => {
  const engines = await openFleet();
  const first = clusterOf(engines);
  await first.rows(LAST_ROWS);
  // The tables of other replicas are built later, so these devices have their first rows.
  for (const group of GROUPS)
    for (const path of devicesOfGroup(3, "root.g.m.rack:r0.host:a", group))
      write(engines, path, 3n, ["v", DataType.DOUBLE, [1]]);
  const second = clusterOf(engines, { tableCopies: first.tableCopies });
  const messages = recordMessages(second);
  await sentPaths(second, messages, LAST_ROWS);
  for (const { path } of HOSTS.slice(0, 20)) alter(engines, path, "v", { tags: new Map([["host", "renamed"]]) });
  await sentPaths(second, messages, LAST_ROWS);
});

it("concurrent queries fill one copy, and outlast its eviction", async () => {
  const cluster = clusterOf(await openFleet(), { maxMemoryBytes: 1 << 20 });
  const all = (): Promise<void> =>
    cluster.rows(`${SELECT} ALIGN BY TAGS()`).then((result) => expectRows(result, expectedRows(false)));
  await Promise.all([all(), all(), all()]);
  const run = cluster.run.bind(cluster);
  cluster.run = async function* (...request) {
    for await (const message of run(...request)) {
      cluster.tableCopies?.clear();
      yield message;
    }
  };
  await all();
  await all();
});

it("takes the keys of the sets of all groups from their tables, also for a set that several have", async () => {
  const engines = await openEngines();
  const hosts = Array.from({ length: 900 }, (_, at) => `h${at}`).sort();
  for (const host of hosts) write(engines, `root.g.m.host:${host}`, 0n, ["v", DataType.DOUBLE, [1, 2]]);
  for (const host of hosts.slice(0, 30))
    write(engines, `root.g.m.os:new.host:${host}`, 2n, ["v", DataType.DOUBLE, [3]]);
  const cluster = clusterOf(engines, { maxMemoryBytes: 2 << 20 });
  for (const clauses of ["ORDER BY TIME DESC LIMIT 1", "LIMIT 1"]) {
    const result = await cluster.query(`SELECT v FROM root.g.m.** ${clauses} ALIGN BY TAGS(host)`);
    const keys = (await Array.fromAsync(result.batches)).map(({ columns }) => columns[0] as TagColumn);
    expect(keys.flatMap(valuesIn)).toEqual(hosts);
    expect(keys.every((key) => key instanceof TagColumn && key.key === "host")).toBe(true);
  }
});

it("integers of every width keep their values", async () => {
  const engines = await openEngines();
  const limits = [7n, 15n, 31n, 63n].flatMap((bits) => [2n ** bits - 1n, -(2n ** bits)]);
  const edges = [...limits, ...limits.slice(0, -2).map((limit) => limit + (limit < 0n ? -1n : 1n)), 2n ** 32n];
  const [device = ""] = devicesOfGroup(1, "root.g.m.host:h", GROUPS[1]);
  write(engines, device, 0n, ...edges.map((edge, at) => [`v${at}`, DataType.INT64, [edge, undefined, -1n]] as const), [
    "w",
    DataType.INT64,
    [0n, 0n, 0n],
  ]);
  const { rows } = await clusterOf(engines).rows(
    `SELECT ${edges.map((_, at) => `v${at}`)}, w FROM root.g.m.** ALIGN BY TAGS()`,
  );
  expect(rows.map(({ values }) => values.slice(0, -1))).toEqual([edges, edges.map(() => null), edges.map(() => -1n)]);
});

it("takes the keys of many local sets from the selection, also where a set continues or is cut", async () => {
  const engines = await openEngines();
  const devices = devicesOfGroup(300, "root.g.m.host:h");
  for (const device of devices) write(engines, device, 0n, ["v", DataType.DOUBLE, [0, 1, 2, 3, 4, 5, 6]]);
  const cluster = clusterOf(engines, { maxMemoryBytes: 512 * 1024 });
  const hosts = devices.map((device) => device.slice(device.indexOf(":") + 1));
  for (const [clauses, rows] of [
    ["", 7],
    ["LIMIT 5", 5],
    ["LIMIT 3 OFFSET 1", 3],
  ] as const) {
    const result = await cluster.query(`SELECT v FROM root.g.m.** ${clauses} ALIGN BY TAGS(host)`);
    const keys = (await Array.fromAsync(result.batches)).map(({ columns }) => columns[0] as TagColumn);
    expect(keys.flatMap(valuesIn)).toEqual(hosts.flatMap((host) => new Array<string>(rows).fill(host)));
    if (clauses === "") expect(keys.every((key) => key instanceof TagColumn && key.key === "host")).toBe(true);
  }
});
