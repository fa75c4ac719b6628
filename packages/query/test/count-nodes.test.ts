import { PathPattern, splitPath } from "@ringtide/common";
import type { DialectName } from "@ringtide/session";
import { Dice } from "@ringtide/testkit/sql-model/dice";
import { letTimePass, SEED } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { describe, expect, it } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

function clusterWith(series: readonly string[], storageGroups: readonly string[]): TestCluster {
  const stored = series.map((path) => {
    const at = path.lastIndexOf(".");
    return { device: path.slice(0, at), measurement: path.slice(at + 1), type: DataType.INT32, points: [] };
  });
  return TestCluster.naive(stored, storageGroups);
}

/** `cellar` and `roof` have no series. */
const STORAGE_GROUPS = ["house.kitchen", "house.hall", "house.cellar", "roof", "shed", "yard"];
const SERIES = ["house.kitchen.t", "house.hall.lamp.on", "house.hall.t", "shed.t", "yard.north.temperature"];
const house = clusterWith(
  SERIES.map((path) => `root.${path}`),
  STORAGE_GROUPS.map((path) => `root.${path}`),
);

async function firstColumn(sql: string, dialect: DialectName, cluster = house): Promise<readonly unknown[]> {
  return (await cluster.rows(sql, "UTC", dialect)).rows.map(({ values }) => values[0]);
}

const count = async (rest: string, dialect: DialectName, cluster = house) =>
  Number((await firstColumn(`COUNT NODES ${rest}`, dialect, cluster))[0]);

describe("COUNT NODES", () => {
  it.each<DialectName>(["iotdb-0.13", "iotdb-1"])("counts what SHOW CHILD NODES lists (%s)", async (dialect) => {
    for (const [path, level] of [
      ["root", 1],
      ["root.house", 2],
      ["root.house.hall", 3],
      ["root.roof", 2],
      ["root.house.hall.lamp", 4],
    ] as const) {
      const nodes = await firstColumn(`SHOW CHILD NODES ${path}`, dialect);
      expect(await count(`${path}.* LEVEL=${level}`, dialect), path).toBe(nodes.length);
    }
  });

  it.each<DialectName>(["ringtide", "iotdb-0.12"])("counts storage groups without series (%s)", async (dialect) => {
    expect(await count("root LEVEL=1", dialect)).toBe(4);
    expect(await count("root.house LEVEL=2", dialect)).toBe(3);
    expect(await count("root.roof LEVEL=1", dialect)).toBe(1);
    expect(await count("root.house LEVEL=3", dialect)).toBe(3);
    expect(await count("root.cave LEVEL=2", dialect)).toBe(0);
  });

  it.each<DialectName>(["iotdb-0.13", "iotdb-1"])(
    "counts the ancestors of the nodes that the path matches (%s)",
    async (dialect) => {
      expect(await count("root.** LEVEL=1", dialect)).toBe(4);
      expect(await count("root.** LEVEL=2", dialect)).toBe(5);
      expect(await count("root.house.** LEVEL=3", dialect)).toBe(3);
      expect(await count("root.house LEVEL=1", dialect)).toBe(1);
      expect(await count("root.house.* LEVEL=1", dialect)).toBe(1);
      expect(await count("root.h* LEVEL=1", dialect)).toBe(1);
      // The path matches nothing as deep as the level.
      expect(await count("root.house LEVEL=2", dialect)).toBe(0);
      expect(await count("root.house.* LEVEL=3", dialect)).toBe(0);
      expect(await count("root.**.t LEVEL=1", dialect)).toBe(2);
      expect(await count("root.**.t LEVEL=3", dialect)).toBe(2);
      expect(await count("root.**.temperature LEVEL=3", dialect)).toBe(1);
      expect(await count("root.**.hall.** LEVEL=4", dialect)).toBe(1);
    },
  );
});

it("causes no unhandled error if it is closed before it is read", async () => {
  const errors: unknown[] = [];
  const note = (error: unknown) => errors.push(error);
  process.on("unhandledRejection", note);
  try {
    const { batches } = await house.query("COUNT NODES root LEVEL=1");
    await batches[Symbol.asyncIterator]().return?.();
    await letTimePass(20);
    expect(errors).toEqual([]);
  } finally {
    process.off("unhandledRejection", note);
  }
});

/** Follows the manual of 0.13: finds the matching nodes, and counts their distinct ancestors at the level. */
function countOneByOne(paths: readonly string[], pattern: string, level: number): number {
  const nodes = paths.map(splitPath).flatMap((path) => path.map((_, depth) => path.slice(0, depth + 1)));
  const matches = nodes.filter((node) => new PathPattern(`${pattern}!`).matches(node));
  return new Set(matches.flatMap((node) => (node.length > level ? [node.slice(0, level + 1).join(".")] : []))).size;
}

it("matches a naive count in random trees", async () => {
  const dice = new Dice(SEED);
  const names = (from: readonly string[], most: number) =>
    Array.from({ length: 1 + dice.below(most) }, () => dice.pick(from)).join(".");
  for (let run = 0; run < 300; run++) {
    const storageGroups = [...new Set(["a", "b", "a-b"].map((top) => `root.${top}${dice.chance(0.5) ? ".a" : ""}`))];
    const series = new Set(
      Array.from({ length: dice.below(8) }, () => `${dice.pick(storageGroups)}.${names(["a", "b", "a-b"], 4)}`),
    );
    const pattern = `root.${names(["a", "b", "a*", "*", "**"], 4)}`;
    const level = dice.below(5);
    const expected = countOneByOne([...series, ...storageGroups], pattern, level);
    const cluster = clusterWith([...series], storageGroups);
    const where = `seed ${SEED}: ${pattern} LEVEL=${level} of ${[...series].join(" ")}, ${storageGroups.join(" ")}`;
    expect(await count(`${pattern} LEVEL=${level}`, "iotdb-0.13", cluster), where).toBe(expected);
  }
});
