/** SHOW and COUNT decide per device where they can. This compares them with a filter over all paths. */
import { isPrefixPath, PathPattern, splitPath } from "@ringtide/common";
import { amount, SeededRandom, seeds } from "@ringtide/testkit/testing";
import { DataType } from "@ringtide/tsfile";
import { expect, it, onTestFinished } from "vitest";
import { Engines } from "./support/engines.ts";
import { TestCluster } from "./support/test-cluster.ts";

/** Names that begin with other names, followed by characters that sort before and after the dot. */
const NAMES = ["a", "a-1", "a1", "b", '"a.b"'];
const QUESTIONS_PER_SEED = 40;

function randomPath(random: SeededRandom, names: readonly string[], leastDepth: number): string {
  const length = leastDepth + random.below(4);
  return ["root.f", ...Array.from({ length }, () => names[random.below(names.length)])].join(".");
}

/** A group refuses a path below one of its own series, but knows nothing of the series of other groups. */
async function clusterWith(paths: readonly string[]): Promise<{ cluster: TestCluster; all: readonly string[] }> {
  const engines = await Engines.open();
  onTestFinished(() => engines.close());
  const all: string[] = [];
  for (const path of paths) {
    const series = [{ path, type: DataType.DOUBLE, encoding: "PLAIN", compression: "SNAPPY" }];
    try {
      engines.apply(engines.engineOf(splitPath(path).slice(0, -1).join(".")), { kind: "createSeries", series });
      all.push(path);
    } catch (error) {
      expect(String(error)).toContain("SERIES_EXISTS");
    }
  }
  const cluster = new TestCluster(engines.engines, ["root.f"]);
  return { cluster, all };
}

/** Returns each node at the level with the number of paths at or below it, in order. */
function countsAt(level: number, paths: readonly string[]): [string, number][] {
  const deep = paths.map(splitPath).filter((nodes) => nodes.length > level);
  const byNode = Map.groupBy(deep, (nodes) => nodes.slice(0, level + 1).join("."));
  return Array.from(byNode.keys())
    .sort()
    .map((node) => [node, byNode.get(node)?.length ?? 0]);
}

it.each(seeds(amount(2, 100)))("lists and counts what a filter over all paths finds, seed %i", async (seed) => {
  const random = new SeededRandom(seed);
  const paths = Array.from(new Set(Array.from({ length: 150 }, () => randomPath(random, NAMES, 1)))).sort();
  const { cluster, all } = await clusterWith(paths);
  expect(all.length).toBeGreaterThan(20);
  for (let question = 0; question < QUESTIONS_PER_SEED; question++) {
    const tops = question % 2 === 0 ? undefined : Array.from({ length: 8 }, () => randomPath(random, NAMES, 1));
    cluster.visible = tops;
    const expectRows = async (sql: string, expected: readonly string[]) => {
      const rows = (await cluster.rows(sql)).rows.map(({ values }) => values.slice(0, sql.includes("LEVEL") ? 2 : 1));
      expect(rows.map(String), `${sql}, visible: ${tops}`).toEqual(expected);
    };
    const visible = all.filter((path) => tops?.some((top) => isPrefixPath(top, path)) !== false);
    const matching = (text: string) => visible.filter((path) => new PathPattern(text).matchesPrefixOf(splitPath(path)));
    const text = randomPath(random, [...NAMES, "*", "**", "a*"], 0);
    const below = matching(text);
    const level = 1 + random.below(5);
    await expectRows(`SHOW TIMESERIES ${text}`, below);
    await expectRows(`COUNT TIMESERIES ${text}`, [String(below.length)]);
    await expectRows(`COUNT TIMESERIES ${text} GROUP BY LEVEL = ${level}`, countsAt(level, below).map(String));
    await expectRows(`SHOW CHILD TIMESERIES ${text}`, matching(`${text}.*!`));
    await expectRows(
      `SHOW TIMESERIES ${text} WHERE TIMESERIES CONTAINS '1.a'`,
      below.filter((path) => path.includes("1.a")),
    );
    if (text.includes("**")) continue;
    const children = countsAt(splitPath(text.replaceAll("*", "x")).length, below).map(([node]) => node);
    await expectRows(`SHOW CHILD PATHS ${text}`, children);
  }
});
