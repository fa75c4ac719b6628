/* A replica that lacks the memory for a result makes it in passes. Its rows must not depend on where they end. */
import { amount } from "@ringtide/testkit/testing";
import { DataType, ERA_SPAN } from "@ringtide/tsfile";
import fc from "fast-check";
import { expect, it } from "vitest";
import { decodeFragment, encodeFragment } from "../src/wire/fragment.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { groupOf, TestCluster } from "./support/test-cluster.ts";

/** The times cross the border between two eras. */
const START = ERA_SPAN - 20n;
const ROWS = 40;

/** Devices of three shapes in one group. The texts of a single time exceed the smallest memory. */
function fleet(): NaiveSeries[] {
  const all = Array.from({ length: 60 }, (_, host) => `root.g.m.host:h${host}.rack:r${host % 2}`);
  const devices = all.filter((device) => groupOf(device) === groupOf(all[0] as string));
  return devices.flatMap((device, host) => {
    const rows = Array.from({ length: ROWS }, (_, row) => row).filter((row) => row === 0 || (row + host) % 7 > 0);
    const numbers = rows.map((row) => ({ time: START + BigInt(row), value: (host * 7 + row * 13) % 100 }));
    const texts = numbers.slice(0, 3).map(({ time, value }) => ({ time, value: String(value).padEnd(1000, "x") }));
    return [
      { device, measurement: "v", type: host % 3 === 0 ? DataType.INT32 : DataType.DOUBLE, points: numbers },
      ...(host % 6 === 1 ? [] : [{ device, measurement: "t", type: DataType.TEXT, points: texts }]),
    ];
  });
}

function windows(length: number): string {
  return `GROUP BY ([${START - 300n}, ${START + 100n}), ${length}ms, 1ms)`;
}

const FORMS = [
  ["v, t", "", "ALIGN BY TAGS()"],
  ["v, t, TAGS(host)", "", "ALIGN BY TAGS(rack)"],
  ["v, t", "", "ALIGN BY DEVICE"],
  ["count(v), max_value(v), first_value(v)", windows(1), "ALIGN BY TAGS(host)"],
  ["sum(v), last_value(v), count(t)", windows(300), "ALIGN BY TAGS(rack)"],
  ["median(v)", windows(30), "ALIGN BY DEVICE"],
  ["last_value(t), count(v)", "", "ALIGN BY DEVICE"],
  ["avg(v), min_value(v)", `${windows(300)}, LEVEL = 4`, ""],
] as const;

it.each(FORMS)("SELECT %s %s %s returns the same rows with any memory", async (items, groupBy, alignBy) => {
  const series = fleet();
  const plenty = TestCluster.naive(series, ["root.g"]);
  const cluster = TestCluster.naive(series, ["root.g"]);
  const run = cluster.run.bind(cluster);
  const choices = fc.record({
    where: fc.constantFrom("", `WHERE time > ${START}`, ...(alignBy === "" ? [] : ["WHERE v > 10"])),
    order: fc.constantFrom("", "ORDER BY TIME DESC"),
    limit: fc.constantFrom("", "", "LIMIT 25 OFFSET 3", "LIMIT 330"),
    maxMemoryBytes: fc.integer({ min: 16_000, max: 30_000 }),
  });
  await fc.assert(
    fc.asyncProperty(choices, async ({ where, order, limit, maxMemoryBytes }) => {
      cluster.run = (group, fragment, options) =>
        run(group, encodeFragment({ ...decodeFragment(fragment), maxMemoryBytes }), options);
      const sql = `SELECT ${items} FROM root.g.m.** ${where} ${groupBy} ${order} ${limit} ${alignBy}`;
      expect((await cluster.rows(sql)).rows, sql).toEqual((await plenty.rows(sql)).rows);
      expect(cluster.memory.usedBytes).toBe(0);
      expect(cluster.openStreams).toBe(0);
    }),
    { numRuns: amount(3, 40), endOnFailure: true },
  );
});
