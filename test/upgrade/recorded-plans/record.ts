/* Runs an input on a checkout, in this process. It imports only types, because the checkout may be another one. */
import { createHash, hash } from "node:crypto";
import type { PartitionedBatch, QueryCluster, QueryResult, QueryStatement } from "@ringtide/query";
import type { ColumnBatch } from "@ringtide/tsfile";
import type { Checkout, Table } from "./checkout.ts";
import type { DataSet, Outcome, Part, Query, Recording } from "./files.ts";

const SHOWN_ROWS = 3;
const SHOWN_CHARACTERS = 120;
const DIGEST_LENGTH = 12;

export async function record(checkout: Checkout, input: readonly DataSet[]): Promise<Recording> {
  const recording: Record<number, Outcome> = {};
  for (const data of input) {
    const newCluster = checkout.clustersOf(data);
    for (const query of data.queries) recording[query.id] = await new Recorder(checkout, data, query, newCluster).run();
  }
  return recording;
}

/** Records one statement. */
class Recorder {
  readonly #checkout: Checkout;
  readonly #data: DataSet;
  readonly #query: Query;
  readonly #newCluster: () => QueryCluster;
  readonly #outcome: Outcome = {};

  constructor(checkout: Checkout, data: DataSet, query: Query, newCluster: () => QueryCluster) {
    this.#checkout = checkout;
    this.#data = data;
    this.#query = query;
    this.#newCluster = newCluster;
  }

  async run(): Promise<Outcome> {
    const checkout = this.#checkout;
    const query = this.#query;
    try {
      if (query.dialect === "influxql")
        for await (const table of checkout.runInfluxql(query.text, this.#data, (tree) => this.#execute(tree)))
          await this.#readTable(table);
      else await Array.fromAsync((await this.#execute(checkout.parse(query, this.#data))).batches);
    } catch (error) {
      this.#add("error", [this.#errorText(error)]);
    }
    return this.#outcome;
  }

  #add(part: Part, lines: readonly string[]): void {
    if (lines.length > 0) this.#outcome[part] = [...(this.#outcome[part] ?? []), ...lines];
  }

  #errorText(error: unknown): string {
    const { code, message } = this.#checkout.common.asRingtideError(error);
    return `${code}: ${message}`;
  }

  async #execute(statement: QueryStatement): Promise<QueryResult> {
    if (statement.kind === "select") await this.#explain({ kind: "explain", analyze: false, select: statement });
    const cluster = this.#newCluster();
    const run: QueryCluster["run"] = (group, fragment, options) => {
      const bytes = fragment instanceof Uint8Array ? fragment : fragment.encode();
      this.#add("requests", [`${group} ${Buffer.from(bytes).toString("base64")}`]);
      return cluster.run(group, fragment, options);
    };
    const result = await this.#checkout.execute(statement, { ...cluster, run }, this.#query, this.#data);
    const { columns, operation, hasTime, descending, timesOrdered, lastNames, notes = [] } = result;
    const { typeName, seriesTypeOf } = this.#checkout.tsfile;
    const flags = Object.entries({ hasTime, descending, timesOrdered, lastNames }).filter(([, value]) => value);
    this.#add("flags", [[operation, ...flags.map(([name]) => name)].join(" ")]);
    this.#add(
      "columns",
      columns.map((column) => `${column.name} ${typeName(seriesTypeOf(column))}`),
    );
    this.#add(
      "notes",
      notes.map((note) => this.#checkout.noteText(note)),
    );
    return { ...result, batches: statement.kind === "explain" ? this.#readPlan(result) : this.#readRows(result) };
  }

  /** Runs on a cluster of its own, whose requests are not recorded. */
  async #explain(statement: QueryStatement): Promise<void> {
    try {
      const result = await this.#checkout.execute(statement, this.#newCluster(), this.#query, this.#data);
      await Array.fromAsync(this.#readPlan(result));
    } catch (error) {
      this.#add("explain", [this.#errorText(error)]);
    }
  }

  /** Omits the bytes, which depend on how far the coordinator has read ahead. */
  async *#readPlan({ columns, batches }: QueryResult): AsyncGenerator<ColumnBatch> {
    const isKept = (cell: unknown, at: number): boolean => cell !== null && columns[at]?.name !== "bytes";
    for await (const batch of batches) {
      this.#add(
        "explain",
        Array.from(this.#rowsOf(batch), (cells) => cells.filter(isKept).join(" | ")),
      );
      yield batch;
    }
  }

  async #readTable({ name = "", keys = [], columns, types, batches }: Table): Promise<void> {
    const summary = new RowSummary();
    for await (const batch of batches) summary.add(this.#rowsOf(batch));
    this.#add("tables", [`${name} by (${keys.join()}): ${columns.join()} as ${types.join()}`, ...summary.lines()]);
  }

  async *#readRows(result: QueryResult): AsyncGenerator<ColumnBatch> {
    const summary = new RowSummary();
    for await (const batch of result.batches) {
      summary.add(this.#rowsOf(batch));
      yield batch;
    }
    this.#add("rows", summary.lines());
    this.#add("digits", [summary.exactDigest()]);
    this.#addAfterRows(result);
  }

  #addAfterRows(result: QueryResult): void {
    const finalNotes = result.finalNotes?.() ?? [];
    this.#add(
      "notes",
      finalNotes.map((note) => `after the rows: ${this.#checkout.noteText(note)}`),
    );
    this.#add(
      "flags",
      (result.revisedFrom?.() ?? []).map((time) => `revised from ${time}`),
    );
    this.#add(
      "explain",
      result.steps().map(({ name, rows }) => `traced: ${name} | ${rows}`),
    );
    const sources = result.sources?.();
    if (sources === undefined) return;
    const columns = sources.columns.map(({ series, isMissing }) => (isMissing ? `${series} (missing)` : series));
    const { devices = [], series } = sources;
    const lists = Object.entries({ columns, devices, series, skipped: Array.from(result.skipped ?? []) });
    this.#add(
      "sources",
      lists.flatMap(([name, list]) => (list.length === 0 ? [] : `${name}: ${shortened(list.join(", "))}`)),
    );
  }

  /** Yields the cells of each row, after its partition and its time if it has these. */
  *#rowsOf(batch: ColumnBatch): Generator<readonly unknown[]> {
    const { timeAt, valueAt } = this.#checkout.tsfile;
    const { rows, times, columns, partitions, ends } = batch as ColumnBatch &
      Partial<Pick<PartitionedBatch, "partitions" | "ends">>;
    const { takesSets, takesDevices } = this.#query.options;
    let partition = 0;
    for (let row = 0; row < rows; row++) {
      while (row >= (ends?.[partition] ?? rows)) partition++;
      const key = takesSets || takesDevices ? (partitions?.[partition] ?? "") : "";
      const cells: unknown[] = key === "" ? [] : [key];
      if (times !== undefined) cells.push(timeAt(times, row));
      for (const column of columns) cells.push(valueAt(column, row));
      yield cells;
    }
  }
}

/** Reduces rows to their number, the first few, and digests of all. */
class RowSummary {
  readonly #rounded = createHash("sha1");
  readonly #exact = createHash("sha1");
  readonly #shown: string[] = [];
  #count = 0;

  add(rows: Iterable<readonly unknown[]>): void {
    for (const cells of rows) {
      const line = `${cells.map(roundedText).join(" | ")}\n`;
      this.#rounded.update(line);
      this.#exact.update(`${cells.map(String).join()}\n`);
      if (this.#count++ < SHOWN_ROWS) this.#shown.push(line.slice(0, SHOWN_CHARACTERS).trim());
    }
  }

  lines(): readonly string[] {
    return [`${this.#count} rows, digest ${this.#rounded.digest("hex").slice(0, DIGEST_LENGTH)}`, ...this.#shown];
  }

  exactDigest(): string {
    return this.#exact.digest("hex").slice(0, DIGEST_LENGTH);
  }
}

/** Another order of additions changes the last digits, and leaves a remainder where a sum is 0. */
function roundedText(cell: unknown): string {
  if (typeof cell === "string") return JSON.stringify(cell);
  if (typeof cell !== "number" || (Number.isInteger(cell) && Math.abs(cell) < 1e9)) return String(cell);
  return Math.abs(cell) < 1e-9 ? "0" : String(Number(cell.toPrecision(9)));
}

function shortened(text: string): string {
  if (text.length <= SHOWN_CHARACTERS) return text;
  return `${text.slice(0, SHOWN_CHARACTERS)}… digest ${hash("sha1", text).slice(0, DIGEST_LENGTH)}`;
}
