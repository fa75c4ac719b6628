import { execFile, execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { PROJECT } from "../../support/scripts.ts";

const HOME = join(PROJECT, "node_modules/.cache/table-readers");
const SCRIPT = join(import.meta.dirname, "read_table.py");
const SPARK = "4.0.1";
const PACKAGES = [
  ...["duckdb==1.5.5", "duckdb-extension-delta==1.5.5", "duckdb-extensions==1.5.5", "deltalake==1.7.0"],
  ...["pandas==3.1.2", "pyarrow==27.0.0", "pytz==2026.6"],
];

export interface SeriesFacts {
  readonly count: number;
  readonly sum: number;
  readonly digest: string;
}

interface ReadTable {
  /** Keyed by reader, then by series path. */
  readonly readers: Readonly<Record<string, Readonly<Record<string, SeriesFacts>>>>;
  /** With `--versions`: the number of table versions, and of rows that are duplicated within a version. */
  readonly versions?: number;
  readonly doubles?: number;
}

/** Returns a Python with DuckDB and pandas. The first call installs them, using python3. */
export function pythonWithoutSpark(): string {
  if (!existsSync(`${HOME}/installed-without-spark`)) {
    execFileSync("python3", ["-m", "venv", HOME]);
    execFileSync(`${HOME}/bin/pip`, ["install", "--quiet", ...PACKAGES]);
    writeFileSync(`${HOME}/installed-without-spark`, "");
  }
  return `${HOME}/bin/python`;
}

/** Returns a Python with DuckDB, pandas and Spark. The first call installs them, using python3, Java and Maven. */
export function readersPython(): string {
  if (!existsSync(`${HOME}/installed`)) {
    execFileSync(pythonWithoutSpark(), ["-m", "pip", "install", "--quiet", `pyspark==${SPARK}`]);
    for (const jar of ["delta-spark_2.13", "delta-storage"])
      execFileSync("mvn", [
        "-q",
        "-B",
        "dependency:copy",
        `-Dartifact=io.delta:${jar}:${SPARK}`,
        `-DoutputDirectory=${HOME}/jars`,
      ]);
    writeFileSync(`${HOME}/installed`, "");
  }
  return `${HOME}/bin/python`;
}

/** Reads a table on the local disk with each reader. */
export async function readTable(folder: string, ...flags: readonly string[]): Promise<ReadTable> {
  const python = readersPython();
  const env = { ...process.env, DELTA_JARS: `${HOME}/jars`, SPARK_LOCAL_IP: "127.0.0.1", PYSPARK_PYTHON: python };
  const { stdout } = await promisify(execFile)(python, [SCRIPT, folder, ...flags], { env, maxBuffer: 2 ** 28 });
  return JSON.parse(stdout.trim().split("\n").at(-1) ?? "") as ReadTable;
}

/** Reads tables with DuckDB, and writes a line of JSON for each series to `file`: `[path, times in ms, values]`. */
export async function dumpTables(folders: readonly string[], file: string): Promise<void> {
  await promisify(execFile)(pythonWithoutSpark(), [SCRIPT, "--dump", file, ...folders]);
}

/** Computes the same summary as the readers. Times are in ms, in ascending order. */
export function factsOf(times: readonly number[], values: readonly number[]): SeriesFacts {
  const digest = createHash("sha256").update(Float64Array.from(times)).update(Float64Array.from(values)).digest("hex");
  return { count: values.length, sum: values.reduce((sum, value) => sum + value, 0), digest };
}

/** Throws unless each reader finds exactly these series. */
export function requireSeries({ readers }: ReadTable, expected: Readonly<Record<string, SeriesFacts>>): void {
  for (const [reader, found] of Object.entries(readers)) {
    for (const path of new Set([...Object.keys(expected), ...Object.keys(found)])) {
      const [here, there] = [expected[path], found[path]].map((facts) => JSON.stringify(facts));
      if (here !== there) throw new Error(`${path} should be ${here}, and is ${there} in ${reader}`);
    }
    const points = Object.values(found).reduce((sum, { count }) => sum + count, 0);
    console.log(`${reader}: count, sum and digest of ${Object.keys(found).length} series are right, ${points} points`);
  }
}
