import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

function series(device: string, measurement: string, more: Partial<NaiveSeries> = {}): NaiveSeries {
  return { device, measurement, type: DataType.DOUBLE, points: [], ...more };
}

const SERIES = [
  series("root.t", "own"),
  series("root.t.cpu", "idle", { type: DataType.INT32 }),
  series("root.t.cpu.host:a", "idle"),
  series("root.t.cpu.host:b", '"a b"', { tags: new Map([["host", "c"]]) }),
];

async function show(clauses: string, settings: Partial<TestCluster> = {}, all = SERIES): Promise<unknown[][]> {
  const cluster = Object.assign(TestCluster.naive(all, ["root.t"]), settings);
  return (await cluster.rows(`SHOW MEASUREMENT COLUMNS ${clauses}`)).rows.map(({ values }) => [...values]);
}

it("lists the tags in paths, the stored tags and the fields of a measurement", async () => {
  const devices = '["root.t.cpu","root.t.cpu.**"]';
  expect(await show("root.t.cpu")).toEqual([
    ["t", "cpu", "host", "tag", "TEXT", null, devices],
    ["t", "cpu", "host", "stored tag", "TEXT", null, devices],
    ["t", "cpu", "a b", "field", "DOUBLE", '"a b"', devices],
    ["t", "cpu", "idle", "field", "DOUBLE,INT32", "idle", devices],
  ]);
  expect(await show("root.t.t")).toEqual([["t", "t", "own", "field", "DOUBLE", "own", '["root.t"]']]);
});

it("lists a database before its measurements, and only what the user may read", async () => {
  const rows = await show("", { visible: ["root.t.cpu.host:a"] });
  expect(rows.map((row) => row.slice(1, 5).join())).toEqual([
    ",host,tag,TEXT",
    ",idle,field,DOUBLE",
    "cpu,host,tag,TEXT",
    "cpu,idle,field,DOUBLE",
  ]);
});

it("needs little memory for a flat fleet with SLIMIT, and still finds all columns of the database", async () => {
  const fleet = Array.from({ length: 600 }, (_, at) => series(`root.t.d${1000 + ((at * 7) % 600)}`, "s"));
  const rows = await show("root.t SLIMIT 2", { maxMemoryBytes: 12_000 }, [...fleet, series("root.t.z", "rare")]);
  expect(rows.map((row) => row.slice(1, 3).join())).toEqual([",rare", ",s", "d1000,s", "d1001,s"]);
});

it("marks a list of columns that is incomplete", async () => {
  const wide = Array.from({ length: 5001 }, (_, at) => series("root.t.m", `s${at}`));
  expect((await show("root.t.m", {}, wide)).at(-1)?.[3]).toBe("more");
});

it.each(["root.*", "root.t.**", "root.t.cpu.host:a"])("rejects the path %s", async (path) => {
  await expect(show(path)).rejects.toThrow("must be a database or a measurement");
});
