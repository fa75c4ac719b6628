/* Parses the files in test/cases. The README there describes their format. */

import { readFileSync } from "node:fs";
import { DIALECTS, type DialectName } from "@ringtide/session";
import { DataType, type Value } from "@ringtide/tsfile";
import type { NaiveSeries } from "./naive-reader.ts";

export interface TextCase {
  readonly line: number;
  readonly sql: string;
  readonly dialect: DialectName;
  readonly memoryBytes: number | undefined;
  /** If set, the case runs only in the variants with these names. */
  readonly only: readonly string[] | undefined;
  /** The lines of the result, with single spaces. */
  readonly expected: readonly string[];
}

export interface CaseFile {
  readonly series: readonly NaiveSeries[];
  readonly cases: readonly TextCase[];
}

const OPTION = /^(dialect|memory|only) (.*)/;
const EXPECTATION = /^(?:\||error|note|types|sent) /;

/** Repeats a text for each number of its range `{1..9}`. */
function expand(text: string): readonly string[] {
  const [range, from, to] = /\{(\d+)\.\.(\d+)\}/.exec(text) ?? [];
  if (range === undefined) return [text];
  const length = Number(to) - Number(from) + 1;
  return Array.from({ length }, (_, at) => text.replaceAll(range, String(Number(from) + at)));
}

function parseValue(type: DataType, text: string): Value {
  if (type === DataType.TEXT) return text;
  if (type === DataType.BOOLEAN) return text === "true";
  return type === DataType.INT64 ? BigInt(text) : Number(text);
}

function parseSeries(line: string): readonly NaiveSeries[] {
  const [keyword, paths = "", typeName = "", ...words] = line.split(" ");
  if (keyword !== "series" || !(typeName in DataType)) throw new Error(`expected "series PATH TYPE": ${line}`);
  const type = DataType[typeName as keyof typeof DataType];
  const pairs = (separator: string): [string, string][] =>
    words
      .flatMap(expand)
      .flatMap((word) => (word.includes(separator) ? [word.split(separator) as [string, string]] : []));
  const points = pairs(":").map(([time, value]) => ({ time: BigInt(time), value: parseValue(type, value) }));
  const tags = pairs("=");
  return expand(paths).map((path) => ({
    device: path.slice(0, path.lastIndexOf(".")),
    measurement: path.slice(path.lastIndexOf(".") + 1),
    type,
    points,
    ...(tags.length > 0 && { tags: new Map(tags) }),
  }));
}

function parseCase(line: number, [sql = "", ...lines]: readonly string[]): TextCase {
  const unknown = lines.find((text) => !OPTION.test(text) && !EXPECTATION.test(text));
  if (unknown !== undefined) throw new Error(`the case at line ${line} has an unknown line: ${unknown}`);
  const options = new Map(lines.map((text) => OPTION.exec(text) ?? []).map(([, name, value]) => [name, value]));
  const dialect = options.get("dialect") ?? "ringtide";
  if (!(dialect in DIALECTS)) throw new Error(`the case at line ${line} has an unknown dialect: ${dialect}`);
  return {
    line,
    sql,
    dialect: dialect as DialectName,
    memoryBytes: options.has("memory") ? Number(options.get("memory")) : undefined,
    only: options.get("only")?.split(", "),
    expected: lines.filter((text) => EXPECTATION.test(text)).flatMap(expand),
  };
}

export function readCaseFile(path: string): CaseFile {
  const text = readFileSync(path, "utf8");
  const series: NaiveSeries[] = [];
  const cases: TextCase[] = [];
  for (const { 0: paragraph, index } of text.matchAll(/(?:^[^#\n].*\n?)+/gm)) {
    const lines = paragraph.trim().replaceAll(/ +/g, " ").split("\n");
    if (paragraph.startsWith("series ")) series.push(...lines.flatMap(parseSeries));
    else cases.push(parseCase(text.slice(0, index).split("\n").length, lines));
  }
  return { series, cases };
}
