import { globSync } from "node:fs";
import { basename } from "node:path";
import { asRingtideError, encodedMessage, type ReadMessage } from "@ringtide/common";
import { columnFromValues, seriesTypeOf, timesFromBigints, typeName } from "@ringtide/tsfile";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { noteText } from "../src/note.ts";
import { decodeMessage } from "../src/wire/message.ts";
import { Engines } from "./support/engines.ts";
import { type NaiveSeries, pathOf } from "./support/naive-reader.ts";
import { eagerThreads, TestCluster } from "./support/test-cluster.ts";
import { readCaseFile, type TextCase } from "./support/text-cases.ts";

/** How the data is stored and the query is run. A case has the same result in all variants. */
interface Variant {
  readonly name: string;
  readonly storage: "unflushed" | "packed" | "late rows";
  readonly threads?: number;
  readonly hasLittleMemory?: boolean;
}

const LITTLE_MEMORY_BYTES = 48_000;
const TASK_VALUES = 64;

const VARIANTS: readonly Variant[] = [
  { name: "unflushed", storage: "unflushed" },
  { name: "packed", storage: "packed" },
  { name: "late rows", storage: "late rows" },
  { name: "one thread", storage: "packed", threads: 1 },
  { name: "eight threads", storage: "packed", threads: 8 },
  { name: "little memory", storage: "packed", hasLittleMemory: true },
];

/** Records the column types of the messages of tag sets, which released coordinators rely on. */
class RecordingCluster extends TestCluster {
  readonly sent = new Set<string>();

  override async *run(...call: Parameters<TestCluster["run"]>): AsyncGenerator<ReadMessage> {
    for await (const bytes of super.run(...call)) {
      const message = decodeMessage(encodedMessage(bytes).slice());
      if (message.kind === "sets") this.sent.add(message.batch.columns.map(({ type }) => typeName(type)).join(" "));
      yield bytes;
    }
  }
}

/** Writes one tablet per device, with the rows whose position `isWritten` accepts. */
function insert(engines: Engines, all: readonly NaiveSeries[], isWritten: (row: number) => boolean): void {
  for (const [device, series] of Map.groupBy(all, (one) => one.device)) {
    const times = [...new Set(series.flatMap(({ points }) => points.map(({ time }) => time)))]
      .sort((a, b) => Number(a - b))
      .filter((_, row) => isWritten(row));
    if (times.length === 0) continue;
    const columns = series.map(({ type, points }) => {
      const values = new Map(points.map(({ time, value }) => [time, value]));
      return columnFromValues(
        type,
        times.map((time) => values.get(time)),
      );
    });
    const measurements = series.map(({ measurement }) => measurement);
    engines.insert(device, measurements, { rows: times.length, times: timesFromBigints(times), columns });
  }
}

async function store(all: readonly NaiveSeries[], storage: Variant["storage"]): Promise<Engines> {
  const engines = await Engines.open();
  for (const [engine, own] of Map.groupBy(all, ({ device }) => engines.engineOf(device))) {
    const series = own.map((one) => ({ ...one, path: pathOf(one), encoding: "PLAIN", compression: "SNAPPY" }));
    engines.apply(engine, { kind: "createSeries", series });
  }
  const isLate = (row: number): boolean => storage === "late rows" && row % 2 === 0;
  insert(engines, all, (row) => !isLate(row));
  if (storage !== "unflushed") await engines.flush();
  insert(engines, all, isLate);
  return engines;
}

/** Returns the result in the form of a case file. */
async function run(cluster: RecordingCluster, { sql, dialect, expected }: TextCase): Promise<readonly string[]> {
  const ifExpected = (keyword: string, text: string): string[] =>
    expected.some((line) => line.startsWith(keyword)) ? [`${keyword} ${text}`] : [];
  try {
    const { names, rows, result } = await cluster.rows(sql, "UTC", dialect);
    const table = [["Time", ...names], ...rows.map(({ time, values }) => [time, ...values])];
    return [
      ...ifExpected("sent", [...cluster.sent].join(", ")),
      ...ifExpected("types", result.columns.map((column) => typeName(seriesTypeOf(column))).join(" ")),
      ...(result.notes ?? []).map((note) => `note ${noteText(note)}`),
      ...table.map(
        (cells) =>
          `| ${cells
            .slice(result.hasTime ? 0 : 1)
            .map(String)
            .join(" | ")}`,
      ),
    ];
  } catch (error) {
    const { code, message } = asRingtideError(error);
    return expected[0] === `error ${code}` ? [`error ${code}`] : [`error ${code}`, message];
  }
}

/** Replaces the cells that match an expected `?` or `~NUMBER` with that pattern. */
function withPatterns(actual: string, expected = ""): string {
  const patterns = expected.split("| ");
  const matches = (cell: string, pattern = ""): boolean =>
    pattern.trim() === "?" ||
    (pattern.startsWith("~") && Math.abs(Number(cell) / Number(pattern.slice(1)) - 1) <= 1e-12);
  return actual
    .split("| ")
    .map((cell, at) => (matches(cell, patterns[at]) ? patterns[at] : cell))
    .join("| ");
}

for (const path of globSync(`${import.meta.dirname}/cases/*.txt`).sort())
  describe(basename(path), () => {
    const { series, cases } = readCaseFile(path);
    const storageGroups = [...new Set(series.map(({ device }) => device.split(".", 2).join(".")))];
    const stored = new Map<Variant["storage"], Engines>();
    beforeAll(async () => {
      for (const { storage } of VARIANTS) if (!stored.has(storage)) stored.set(storage, await store(series, storage));
    });
    afterAll(() => Promise.all(stored.values().map((engines) => engines.close())));

    for (const textCase of cases)
      it(`line ${textCase.line}: ${textCase.sql}`, async () => {
        const { only, memoryBytes = LITTLE_MEMORY_BYTES, expected } = textCase;
        const results = new Map<string, readonly string[]>();
        for (const { name, storage, threads, hasLittleMemory } of VARIANTS) {
          if (only?.includes(name) === false) continue;
          const cluster = new RecordingCluster((stored.get(storage) as Engines).engines, storageGroups);
          if (threads !== undefined) cluster.threads = eagerThreads(TASK_VALUES, threads);
          if (hasLittleMemory) cluster.maxMemoryBytes = memoryBytes;
          const lines = await run(cluster, textCase);
          results.set(name, lines);
          expect(
            lines.map((line, at) => withPatterns(line, expected[at])),
            name,
          ).toEqual(expected);
          expect(cluster.memory.usedBytes, `${name}: memory in use afterward`).toBe(0);
        }
        if (only !== undefined) expect(new Set(results.keys())).toEqual(new Set(only));
        if (results.has("one thread") && results.has("eight threads"))
          expect(results.get("eight threads"), "all digits").toEqual(results.get("one thread"));
      });
  });
