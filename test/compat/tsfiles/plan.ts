import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { linesOf, NULL } from "./points.ts";

/*
 * A driver writes and reads files with one library. Without arguments, it prints the library's types, encodings and
 * compressions. Given a directory and names, it executes each NAME.plan to write NAME.tsfile and prints "@written",
 * then reads the file into NAME.read and prints "@done". "@failed WHY" may replace either line.
 */

export interface Column {
  readonly name: string;
  readonly type: string;
  readonly encoding: string;
  readonly compression: string;
  readonly values: readonly string[];
}

export interface Device {
  readonly name: string;
  readonly kind?: "aligned" | "table";
  /** The number of leading columns of a table that are tags. */
  readonly tags?: number;
  readonly columns: readonly Column[];
  readonly timeOf?: (row: number) => number | bigint;
}

export interface Plan {
  readonly devices: readonly Device[];
  readonly pagePoints?: number;
  readonly indexDegree?: number;
  readonly timeEncoding?: string;
  /** Rows before which all devices are flushed. */
  readonly flushes?: readonly number[];
  readonly isOpen?: boolean;
  readonly isEncrypted?: boolean;
}

export interface Outcome {
  /** Missing if the writer failed. */
  readonly file?: string;
  readonly points?: readonly string[];
  readonly failure?: string;
}

const PATIENCE_MS = 20_000;
const usualTime = (row: number): number => 1_700_000_000_000 + row * 1000 + (row % 7 === 3 ? 13 : 0);
const rowsOf = ({ devices }: Plan): number =>
  Math.max(0, ...devices.flatMap(({ columns }) => columns.map(({ values }) => values.length)));

function textOf(plan: Plan): string {
  const { pagePoints = 10_000, indexDegree = 256, timeEncoding = "TS_2DIFF" } = plan;
  const lines: unknown[][] = [
    ["open", pagePoints, indexDegree, timeEncoding, plan.isEncrypted ? "encrypted" : "clear"],
  ];
  for (const { kind = "plain", name, tags = 0, columns } of plan.devices) {
    lines.push([kind, name, tags, ...columns.flatMap((it) => [it.name, it.type, it.encoding, it.compression])]);
  }
  for (let row = 0, rows = rowsOf(plan); row < rows; row++) {
    if (plan.flushes?.includes(row)) lines.push(["flush"]);
    for (const { name, columns, timeOf = usualTime } of plan.devices) {
      const cells = columns.map(({ values }) => values[row] ?? NULL);
      if (cells.some((cell) => cell !== NULL)) lines.push(["row", name, timeOf(row), ...cells]);
    }
  }
  lines.push([plan.isOpen ? "abandon" : "close"]);
  return lines.map((words) => `${words.join("\t")}\n`).join("");
}

/** The points that a plan writes, as a driver would print them. */
export function pointsOf({ devices }: Plan): string[] {
  return devices.flatMap(({ name, tags = 0, columns, timeOf = usualTime }) => {
    const deviceAt = (row: number) => [name, ...columns.slice(0, tags).map((it) => `${it.name}=${it.values[row]}`)];
    return columns
      .slice(tags)
      .flatMap(({ name, type, values }) =>
        values.flatMap((value, row) =>
          value === NULL ? [] : [[deviceAt(row).join("|"), name, type, timeOf(row), value].join("\t")],
        ),
      );
  });
}

/** Executes plans with a driver. A plan that hangs or crashes the driver fails, and a new process runs the rest. */
export async function carryOut(driver: readonly string[], plans: readonly Plan[], work: string): Promise<Outcome[]> {
  const folder = mkdtempSync(join(work, "plans-"));
  for (const [at, plan] of plans.entries()) writeFileSync(join(folder, `${at}.plan`), textOf(plan));
  const outcomes: Outcome[] = [];
  while (outcomes.length < plans.length) {
    const names = [...plans.keys()].slice(outcomes.length).map(String);
    const [program = "", ...flags] = driver;
    const child = spawn(program, [...flags, folder, ...names], { cwd: folder, stdio: ["ignore", "pipe", "ignore"] });
    const timer = setTimeout(() => child.kill("SIGKILL"), PATIENCE_MS);
    let written: Outcome = {};
    const fail = (why: string) => ({ ...written, failure: `${written.file ? "reader" : "writer"}: ${why}` });
    for await (const line of createInterface({ input: child.stdout })) {
      if (!line.startsWith("@")) continue;
      timer.refresh();
      const base = join(folder, String(outcomes.length));
      if (line === "@done") outcomes.push({ ...written, points: linesOf(readFileSync(`${base}.read`, "utf8")) });
      else if (line !== "@written") outcomes.push(fail(line.slice("@failed ".length).replaceAll(base, "FILE")));
      written = line === "@written" ? { file: `${base}.tsfile` } : {};
    }
    clearTimeout(timer);
    if (outcomes.length < plans.length) outcomes.push(fail(child.killed ? "does not end" : "ends the process"));
  }
  return outcomes;
}
