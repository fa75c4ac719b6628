/* A coordinator gets the rows of tag sets from a local replica without encoding. */

import { assert, ByteCache, type ReadMessage } from "@ringtide/common";
import { DataType, hasBytes, TagColumn, valuesIn } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { passingBytes } from "../src/columns.ts";
import type { SetsMessage } from "../src/model.ts";
import { decodeMessage } from "../src/wire/message.ts";
import { UnencodedSets } from "../src/wire/sets.ts";
import { alter, clusterOf, devicesOfGroup, openEngines, write } from "./fleet-support.ts";

const VALUES = Array.from({ length: 600 }, (_, row) => row);

function contentOf({ sets, ends, devices, deviceOfRow, batch }: SetsMessage) {
  const names = Array.from(deviceOfRow, (device) => devices[device]);
  return { sets, ends, names, times: batch.times, columns: batch.columns.map(valuesIn) };
}

it.each([1, 5])(
  "a local message of %i devices equals its encoding, is charged, and shares no memory",
  async (count) => {
    const engines = await openEngines();
    for (const device of devicesOfGroup(count, "root.g.m.host:h"))
      write(engines, device, 0n, ["v", DataType.DOUBLE, VALUES]);
    await engines.flush();
    const [cluster, replica] = [clusterOf(engines, { clusterVersion: 6 }), clusterOf(engines)];
    // Before cluster version 7, each encoded message is complete by itself.
    const sent: ReadMessage[] = [];
    cluster.run = async function* (...request) {
      for await (const message of replica.run(...request)) {
        sent.push(message);
        yield message;
      }
    };
    const sql = "SELECT v, TAGS(host) FROM root.g.m.** ALIGN BY TAGS()";
    const expected = await cluster.rows(sql);
    const local = sent.filter((message) => message instanceof UnencodedSets);
    // The rows of a single device come from the cache of columns, and must be copied.
    expect(local.length).toBeGreaterThan(0);
    for (const one of local) {
      const { batch } = one.message;
      expect(contentOf(decodeMessage(one.encode()) as SetsMessage)).toEqual(contentOf(one.message));
      expect(one.length).toBeGreaterThan(passingBytes(batch));
      for (const column of batch.columns) if (!hasBytes(column)) (column.values as Float64Array).fill(-1);
    }
    expect((await cluster.rows(sql)).rows).toEqual(expected.rows);
  },
);

it("a device has another number in the same list of tags after ALTER", async () => {
  const engines = await openEngines();
  const devices = devicesOfGroup(3, "root.g.m.host:h");
  for (const device of devices) write(engines, device, 0n, ["v", DataType.DOUBLE, [1, 2]]);
  const cluster = clusterOf(engines);
  const taggedRows = async () => {
    const [batch] = await Array.fromAsync(
      (await cluster.query("SELECT TAGS(site), v FROM root.g.m.** ALIGN BY TAGS()")).batches,
    );
    const column = batch?.columns[0];
    assert(column instanceof TagColumn, "the tags of a local group are not expanded");
    return column.rows;
  };
  const before = await taggedRows();
  expect((await taggedRows()).tags.id).toBe(before.tags.id);
  alter(engines, devices[1] as string, "v", { tags: new Map([["site", "a"]]) });
  const after = await taggedRows();
  expect([after.tags.id, after.cacheKey]).toEqual([before.tags.id, before.cacheKey]);
  const sitesOf = ({ deviceOfRow }: typeof after) =>
    new Set(Array.from(deviceOfRow, (at) => after.tags.value(at, "site")));
  expect([sitesOf(before), sitesOf(after)]).toEqual([new Set([undefined]), new Set([undefined, "a"])]);
});

it("a copy of a tag column is an ordinary column", () => {
  const column = {
    type: DataType.TEXT,
    values: { offsets: Uint32Array.of(0, 1), bytes: Uint8Array.of(97) },
    present: undefined,
  };
  const rows = {
    tags: { id: 1, count: 1, value: () => "a" },
    deviceOfRow: Uint32Array.of(0),
    cacheKey: "",
    cache: new ByteCache(0),
  };
  expect(structuredClone(new TagColumn(rows, "host"))).toEqual(column);
});
