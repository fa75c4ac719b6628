import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { noteText } from "../src/note.ts";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

const series = (device: string, measurement: string): NaiveSeries => ({
  device,
  measurement,
  type: DataType.DOUBLE,
  points: [{ time: 1n, value: 2 }],
});
const cluster = TestCluster.naive(
  [
    // `bom` is as similar to `hom` as `home` is.
    series("root.bom.depot", "parts"),
    series("root.home.kitchen", "temperature"),
    series("root.home.kitchen", "humidity"),
    series("root.home.cellar", "temperature"),
    series("root.plant.line1", "speed"),
  ],
  ["root.home", "root.plant", "root.empty"],
);

async function notesOf(sql: string): Promise<readonly string[] | undefined> {
  const { result } = await cluster.rows(sql);
  expect(cluster.openStreams).toBe(0);
  return result.notes?.map(noteText);
}

describe("a path without a match", () => {
  it.each([
    "SELECT * FROM root.hom",
    "SELECT count(*) FROM root.hom",
    "SELECT avg(temperature) FROM root.hom.* GROUP BY ([0, 9), 3ms)",
    "SELECT count(*) FROM root.hom GROUP BY LEVEL = 1",
    "SELECT LAST * FROM root.hom",
    "SELECT * FROM root.hom WHERE time = 1 FILL(ALL[previous])",
    "SELECT * FROM root.hom ALIGN BY DEVICE",
    "SELECT * FROM root.plant, root.hom",
    "SHOW DEVICES root.hom",
    "SHOW TIMESERIES root.hom",
    "SHOW CHILD PATHS root.hom",
    "COUNT TIMESERIES root.hom",
    "COUNT TIMESERIES root.hom GROUP BY LEVEL = 1",
  ])("gets a note that suggests a correction: %s", async (sql) => {
    expect(await notesOf(sql)).toEqual(["no series below root.hom, did you mean root.home?"]);
  });

  it("is found at any depth, in items and in conditions", async () => {
    expect(await notesOf("SELECT * FROM root.home.kitchn")).toEqual([
      "no series below root.home.kitchn, did you mean root.home.kitchen?",
    ]);
    expect(await notesOf("SELECT temprature FROM root.home.*")).toEqual([
      "no series match root.home.*.temprature, did you mean root.home.*.temperature?",
    ]);
    expect(await notesOf("SELECT temperature FROM root.home.* WHERE humidty > 5")).toEqual([
      "no series match root.home.*.humidty, did you mean root.home.*.humidity?",
    ]);
    expect(await notesOf("SELECT speed FROM root.plant.line1, root.plant.line2")).toEqual([
      "no series root.plant.line2.speed",
    ]);
  });

  it("gets a note without a suggestion if no name is similar", async () => {
    expect(await notesOf("SELECT * FROM root.warehouse")).toEqual(["no series below root.warehouse"]);
    expect(await notesOf("SELECT * FROM root.empty")).toEqual(["no series match root.empty.*"]);
  });

  it("gives at most three notes", async () => {
    const names = ["a", "b", "c", "d", "e"].map((name) => `root.missing${name}`);
    expect(await notesOf(`SELECT * FROM ${names.join(", ")}`)).toHaveLength(3);
  });
});

it.each([
  "SELECT * FROM root.home",
  "SELECT temperature FROM root.home.* WHERE humidity > 5",
  "SELECT * FROM root.home WHERE time > 5",
  "SELECT speed FROM root.*.*",
  "SHOW DEVICES",
  "SHOW CHILD PATHS root.empty",
])("there is no note where all names are known: %s", async (sql) => {
  expect(await notesOf(sql)).toEqual([]);
});

describe("ALIGN BY TAGS", () => {
  const fleet = TestCluster.naive(
    [series("root.t.cpu.host:a", "idle"), series("root.t.cpu.plain", "idle")],
    ["root.t"],
  );

  it.each([
    ["idle FROM root.t.cpu.**", "host", []],
    ["idle FROM root.t.cpu.** WHERE time > 5", "host", []],
    ["avg(idle) FROM root.t.cpu.**", "hots", ["series of root.t.cpu.**: none has a tag hots, did you mean host?"]],
    ["idle FROM root.t.cpu.** WHERE TAGS(dc) = 'x'", "host", ["series of root.t.cpu.**: none has a tag dc"]],
    ["idle, busy FROM root.t.cpu.**", "host", ["no series match root.t.cpu.**.busy"]],
    ["* FROM root.t.cpu WHERE time > 5", "host", []],
    ["* FROM root.t.cpo", "host", ["no series below root.t.cpo, did you mean root.t.cpu?"]],
    [
      "idle FROM root.t.cpu",
      "host",
      ["no series match root.t.cpu.idle: write FROM root.t.cpu.** for the devices below it"],
    ],
    [
      "idle FROM root.t.cpu.** WHERE host = 'a'",
      "host",
      ["no series match root.t.cpu.**.host: host is a tag, so write TAGS(host)"],
    ],
  ])("notes the unknown names in SELECT %s with the key %s", async (select, key, notes) => {
    const { result } = await fleet.rows(`SELECT ${select} ALIGN BY TAGS(${key})`);
    expect(result.notes?.map(noteText)).toEqual(notes);
    expect(fleet.openStreams).toBe(0);
  });
});
