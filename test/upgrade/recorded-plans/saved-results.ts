/* What a release returned to clients of IoTDB and InfluxDB. It is stored with its input, so the test needs no checkout. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import { releaseOf } from "../support/releases.ts";
import { type DataSet, decodeJson, encodeJson, filterQueries, type Outcome, type Recording } from "./files.ts";

interface SavedResults {
  readonly input: readonly DataSet[];
  readonly results: Recording;
}

function pathOf(commit: string): string {
  return join(import.meta.dirname, "../versions", releaseOf(commit).commit, "results.json.br");
}

export function saveResults(commit: string, all: readonly DataSet[], recording: Recording): void {
  const input = filterQueries(
    all,
    ({ dialect, text, options }) => dialect !== "ringtide" && options.rules === undefined && !/^EXPLAIN/.test(text),
  );
  const saved: SavedResults = { input, results: resultsOf(input, recording) };
  writeFileSync(pathOf(commit), brotliCompressSync(encodeJson(saved)));
}

export function readResults(commit: string): SavedResults {
  return decodeJson(brotliDecompressSync(readFileSync(pathOf(commit))).toString()) as SavedResults;
}

/** Omits what may change between releases: plans, notes, the wording of errors, and the last digits. */
export function resultsOf(input: readonly DataSet[], recording: Recording): Recording {
  const results: Record<number, Outcome> = {};
  for (const { id, dialect } of input.flatMap(({ queries }) => queries)) {
    const { error, columns = [], rows = [], tables = [] } = recording[id] ?? {};
    if (error !== undefined) results[id] = { error: error.map((line) => line.slice(0, line.indexOf(":"))) };
    else results[id] = dialect === "influxql" ? { tables } : { columns, rows };
  }
  return results;
}
