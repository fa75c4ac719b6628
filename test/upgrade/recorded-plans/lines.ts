/* The data of the random InfluxQL statements, as series. */
import { databasePath, type PolicyDatabase, plainNode, tagNode } from "@ringtide/common";
import type { RandomSeries } from "@ringtide/testkit/sql-model/random-properties";
import { DataType, type Point, type Value } from "@ringtide/tsfile";
import { sampleData } from "../../compat/influxql/data.ts";
import { DATABASE } from "../../compat/influxql/servers.ts";

/** Shortly after the sample data, so that windows until now are few. */
export const LINES_NOW_MS = Date.parse("2025-04-10T12:00Z");
/** Plans do not depend on the number of points, so each series keeps only one of this many. */
const THINNING = 6;

export const SAMPLE_DATABASE: PolicyDatabase = {
  name: DATABASE,
  defaultPolicy: "autogen",
  policies: ["autogen", "archive"].map((name) => {
    const paths = [databasePath(DATABASE, name)];
    return {
      name,
      paths,
      storageGroups: paths,
      ttlMs: undefined,
      shardDurationMs: 604_800_000,
      replication: 1,
      isDeclared: true,
    };
  }),
};

export function sampleSeries(): readonly RandomSeries[] {
  const series = new Map<string, RandomSeries & { readonly points: Point[] }>();
  for (const [policy, lines] of Object.entries(sampleData(LINES_NOW_MS)))
    for (const line of lines) {
      const [, key = "", fields = "", time = ""] = /^((?:\\.|[^ ])+) (.*) (\d+)$/.exec(line) ?? [];
      const device = `${databasePath(DATABASE, policy)}.${nodesOf(key).join(".")}`;
      for (const [, name = "", text = ""] of fields.matchAll(/([^=,]+)=("(?:\\.|[^"])*"|[^,]+)/g)) {
        const measurement = plainNode(unescaped(name));
        const [type, value] = typedValue(text);
        const one = series.get(`${device}.${measurement}`) ?? { device, measurement, type, points: [] };
        series.set(`${device}.${measurement}`, one);
        one.points.push({ time: BigInt(time), value });
      }
    }
  return Array.from(series.values(), (one) => ({ ...one, points: one.points.filter((_, at) => at % THINNING === 0) }));
}

function nodesOf(key: string): readonly string[] {
  const [measurement = "", ...pairs] = key.split(/(?<!\\),/);
  const tags = pairs.sort().map((pair) => pair.split(/(?<!\\)=/).map(unescaped));
  return [plainNode(unescaped(measurement)), ...tags.map(([name = "", value = ""]) => tagNode(name, value))];
}

function typedValue(text: string): readonly [DataType, Value] {
  if (text.startsWith('"')) return [DataType.TEXT, unescaped(text.slice(1, -1))];
  if (text === "true" || text === "false") return [DataType.BOOLEAN, text === "true"];
  return text.endsWith("i") ? [DataType.INT64, BigInt(text.slice(0, -1))] : [DataType.DOUBLE, Number(text)];
}

function unescaped(text: string): string {
  return text.replaceAll(/\\(.)/g, "$1");
}
