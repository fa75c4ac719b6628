import { readFileSync } from "node:fs";
import { join } from "node:path";
import { DataType, type Value } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const DOCS = join(import.meta.dirname, "../../../docs");

/** The series that the examples of the manual read. */
function cluster(): TestCluster {
  const ofType = (type: DataType, valueAt: (row: number) => Value) => (device: string, measurement: string) => ({
    ...{ device, measurement, type },
    points: Array.from({ length: 20 }, (_, row) => ({ time: BigInt(row * 3_600_000), value: valueAt(row) })),
  });
  // The high value is a defect for `meter_defect`.
  const numbers = ofType(DataType.DOUBLE, (row) => (row === 11 ? 500 : ((row >> 1) * 7) % 5));
  const texts = ofType(DataType.TEXT, (row) => ["pump 7", "pump 12", "valve"][row % 3] ?? "");
  const conditions = ofType(DataType.BOOLEAN, (row) => row % 4 > 1);
  const devices = ["root.sg.d1", "root.sg.d2"];
  const series = devices.flatMap((device) => [
    ...["s", "s1", "s2", "temperature"].map((name) => numbers(device, name)),
    ...["t", "name"].map((name) => texts(device, name)),
    conditions(device, "b"),
  ]);
  return TestCluster.naive(series, ["root.sg"], 7);
}

function examplesOfFunctions(): readonly string[] {
  const page = readFileSync(join(DOCS, "functions.md"), "utf8");
  const firstCells = page.match(/^\| `[^|]+/gm) ?? [];
  return Array.from(
    firstCells.join().matchAll(/`([^`]+)`/g),
    ([, example = ""]) =>
      // A function of the time alone needs a series for its rows. Only the first point is in the past, and must hold until now.
      `SELECT ${example}${example.endsWith("time)") ? ", s" : ""} FROM root.sg.d1 WHERE time >= 0`,
  );
}

function queriesIn(name: string): readonly string[] {
  const page = readFileSync(join(DOCS, name), "utf8");
  const blocks = Array.from(page.matchAll(/^```sql\n(.*?)^```$/gms), ([, text = ""]) => text);
  return blocks.flatMap((block) => block.split("\n")).filter((line) => line.startsWith("SELECT"));
}

it("each function returns values for its example in the manual", async () => {
  const examples = examplesOfFunctions();
  expect(examples.length).toBeGreaterThan(100);
  for (const sql of examples) {
    const { rows } = await cluster().rows(sql);
    expect(
      rows.some(({ values }) => (values[0] ?? null) !== null),
      sql,
    ).toBe(true);
  }
});

it("each query in the manual succeeds", async () => {
  const refused: string[] = [];
  for (const sql of ["functions.md", "queries.md", "subqueries.md", "tags.md", "value-groups.md"].flatMap(queriesIn))
    await cluster()
      .rows(sql)
      .catch((error: unknown) => refused.push(`${sql}: ${String(error)}`));
  expect(refused).toEqual([]);
});
