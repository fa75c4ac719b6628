/* Groups name each device of a tag set once, and the coordinator merges their rows by the ranks of those names. */

import { isDeepStrictEqual } from "node:util";
import { encodedMessage } from "@ringtide/common";
import { DataType, TagColumn, valuesIn } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { SetsMessage } from "../src/model.ts";
import { decodeMessage } from "../src/wire/message.ts";
import { clusterOf, devicesOfGroup, openEngines, write } from "./fleet-support.ts";
import type { Engines } from "./support/engines.ts";
import { FailingCluster, onceAfter } from "./support/failing-cluster.ts";
import { groupOf, type TestCluster } from "./support/test-cluster.ts";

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
    const cluster = clusterOf(engines, { clusterVersion, maxMemoryBytes: 1 << 20 });
    const messages = recordMessages(cluster);
    expectRows(await cluster.rows(`${SELECT} ALIGN BY TAGS()`), expectedRows(false));
    expect(messages.length).toBeGreaterThan(4);
    expect(new Set(messages.map(({ numbering }) => numbering !== undefined))).toEqual(new Set([clusterVersion === 7]));
    if (clusterVersion === 7) expect(messages.flatMap(({ devices }) => devices).sort()).toEqual(remote.sort());
  }
});

it("starts its numbers again when the coordinator has no room for more names", async () => {
  const cluster = clusterOf(await openFleet(), { maxMemoryBytes: 128 * 1024 });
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
  const cluster = clusterOf(await openFleet(), { maxMemoryBytes });
  const result = await cluster.rows(`${SELECT} ${order} ALIGN BY TAGS(${key})`);
  expectRows(result, expectedRows(order !== "", key !== ""));
});

it("a resumed read has the same rows, although the next replica numbers the devices differently", async () => {
  const first = clusterOf(await openFleet());
  for (const messages of [2, 3, 4]) {
    const cluster = Object.assign(new FailingCluster(first, onceAfter(messages)), { maxMemoryBytes: 1 << 20 });
    expectRows(await cluster.rows(`${SELECT} ALIGN BY TAGS()`), expectedRows(false));
    expect(cluster.failures).toBe(3);
  }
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
