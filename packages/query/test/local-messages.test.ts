/* A coordinator gets the rows of tag sets from a local replica without encoding. */

import { ByteCache, type ReadMessage } from "@ringtide/common";
import { DataType, hasBytes, valuesIn } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { batchBytes } from "../src/columns.ts";
import { TagColumn } from "../src/tag-column.ts";
import { decodeMessage } from "../src/wire/message.ts";
import { UnencodedSets } from "../src/wire/sets.ts";
import { clusterOf, devicesOfGroup, openEngines, write } from "./fleet-support.ts";

const VALUES = Array.from({ length: 600 }, (_, row) => row);

it.each([1, 5])(
  "a local message of %i devices equals its encoding, is charged, and shares no memory",
  async (count) => {
    const engines = await openEngines();
    for (const device of devicesOfGroup(count, "root.g.m.host:h"))
      write(engines, device, 0n, ["v", DataType.DOUBLE, VALUES]);
    await engines.flush();
    const [cluster, replica] = [clusterOf(engines), clusterOf(engines)];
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
    // The rows of a single device come straight from the cache of columns.
    expect(local.length > 0).toBe(count > 1);
    for (const one of local) {
      const { batch, ...others } = one.message;
      const decoded = decodeMessage(one.encode());
      expect(decoded).toMatchObject(others);
      const columns = decoded.kind === "sets" ? decoded.batch.columns : [];
      expect(columns.map(valuesIn)).toEqual(batch.columns.map(valuesIn));
      expect(one.length).toBeGreaterThan(batchBytes(batch));
      for (const column of batch.columns) if (!hasBytes(column)) (column.values as Float64Array).fill(-1);
    }
    expect((await cluster.rows(sql)).rows).toEqual(expected.rows);
  },
);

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
  expect(structuredClone(new TagColumn(rows, "host", () => column))).toEqual(column);
});
