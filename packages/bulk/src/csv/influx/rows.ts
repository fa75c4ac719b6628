import { forEachConcurrently, type Precision, plainNode } from "@ringtide/common";
import { MAX_BLOCK_COLUMNS, type SeriesTypeName } from "@ringtide/tsfile";
import type { ImportSession } from "../../import-session.ts";
import { type Tag, withTags } from "../columns/tag-columns.ts";
import type { Rejected } from "../ingest/batch.ts";
import { plainReason } from "../ingest/rejected-rows.ts";
import { SeriesTypes } from "../ingest/series-types.ts";
import { QUERIES_AT_ONCE, type Target } from "../ingest/targets.ts";
import { ownText, Refusal, shown } from "../options.ts";
import { withApostrophes } from "../parsing/apostrophes.ts";
import type { RowSource } from "../row-source.ts";
import { TimeReader } from "../times/time-reader.ts";
import { fieldNameOf, type InfluxPlan, measurementOf, newTypeOf } from "./plan.ts";
import { givenType } from "./table.ts";
import { type TableRow, tableRowsOf } from "./table-rows.ts";
import { InfluxTimes } from "./times.ts";
import { declaredKind, fieldReader } from "./values.ts";

/** Beyond this many series, the cache is cleared and types are looked up again. */
const MAX_KNOWN_SERIES = 100_000;
const NUMERIC: readonly (SeriesTypeName | undefined)[] = ["INT32", "INT64", "FLOAT", "DOUBLE"];

/** The rows of InfluxDB's CSV, for all passes after the first. */
export class InfluxRows implements RowSource {
  readonly plan: InfluxPlan;
  readonly precision: Precision;
  readonly width: number;
  readonly times: InfluxTimes;
  readonly targets: InfluxTargets;

  constructor(plan: InfluxPlan, session: ImportSession, storageGroup: string) {
    this.plan = plan;
    this.precision = session.cluster.precision as Precision;
    this.width = plan.width;
    this.times = new InfluxTimes(plan.options, this.precision);
    this.targets = new InfluxTargets(plan, session, storageGroup);
  }

  read(passed: (bytes: number) => void): AsyncIterable<readonly TableRow[]> {
    return tableRowsOf(this.plan, this.plan.options, passed);
  }

  timeOf(row: TableRow): bigint | Refusal {
    return this.times.of(row);
  }

  keyOf(row: TableRow): string {
    return row.key;
  }

  /** Each row follows the heading of its table, and its reason as a comment. */
  rejectedText(rows: readonly (Rejected & { readonly record: TableRow })[]): string {
    const lines = rows.map(({ record: { table, line, text }, reason }, i) => {
      const heading = table.id === rows[i - 1]?.record.table.id ? "" : `${table.heading}\n`;
      return `${heading}# line ${line}: ${plainReason(reason)}\n${text}\n`;
    });
    return withApostrophes(lines.join(""), this.plan.dialect.separator);
  }
}

/** Parses `host=a,dc=b`. The HTTP API escapes commas in values, but the shell does not. */
function tagsIn(text: string): readonly Tag[] | Refusal {
  const tags: [string, string][] = [];
  const unescaped = (part: string) => part.replaceAll(/\\([, =])/g, "$1");
  for (const pair of text === "" ? [] : text.split(/(?<!\\),/)) {
    const equals = pair.search(/(?<!\\)=/);
    const key = unescaped(pair.slice(0, Math.max(0, equals)));
    const last = tags.at(-1);
    if (key !== "") tags.push([key, unescaped(pair.slice(equals + 1))]);
    else if (last !== undefined) last[1] += `,${unescaped(pair)}`;
    else return new Refusal(`${shown(text)} is not a list of tags`);
  }
  return tags;
}

/** Maps rows to the series that line protocol would write. */
class InfluxTargets {
  readonly #plan: InfluxPlan;
  readonly #storageGroup: string;
  readonly #types: SeriesTypes;
  /** For the values of DATE and TIMESTAMP series. */
  readonly #dates: TimeReader;
  readonly #known = new Map<string, readonly Target[] | Refusal>();
  readonly #typesByDevice = new Map<string, ReturnType<SeriesTypes["of"]>>();
  #knownSeries = 0;

  constructor(plan: InfluxPlan, session: ImportSession, storageGroup: string) {
    this.#plan = plan;
    this.#storageGroup = storageGroup;
    this.#types = new SeriesTypes(session, plan.file.signal);
    const form = { order: "ymd", isOrderKnown: false, hasDates: true } as const;
    this.#dates = new TimeReader(form, plan.options, session.cluster.precision as Precision);
  }

  async learn(rows: readonly TableRow[]): Promise<void> {
    if (this.#knownSeries > MAX_KNOWN_SERIES) {
      this.#known.clear();
      this.#typesByDevice.clear();
      this.#knownSeries = 0;
    }
    const unknown = new Map<string, TableRow>();
    for (const row of rows) if (!this.#known.has(row.key)) unknown.set(row.key, row);
    await forEachConcurrently(unknown, QUERIES_AT_ONCE, async ([key, row]) => {
      this.#known.set(ownText(key), await this.#find(row));
      this.#knownSeries += row.table.values.length;
    });
  }

  of({ key }: TableRow): readonly Target[] | Refusal {
    return this.#known.get(key) as readonly Target[] | Refusal;
  }

  #deviceOf({ table, fields }: TableRow, measurement: string): string | Refusal {
    if (measurement === "") return new Refusal("the row has no measurement");
    let tags: readonly Tag[] = [];
    for (const { role, name, at } of table.keys) {
      if (role !== "tag" && role !== "tagSet") continue;
      const more = role === "tag" ? [[name, fields[at] ?? ""] as const] : tagsIn(fields[at] ?? "");
      if (more instanceof Refusal) return more;
      tags = tags.concat(more);
    }
    return withTags(`${this.#storageGroup}.${plainNode(measurement)}`, tags);
  }

  async #find(row: TableRow): Promise<readonly Target[] | Refusal> {
    const { options } = this.#plan;
    const measurement = measurementOf(row, options);
    const device = this.#deviceOf(row, measurement);
    if (device instanceof Refusal) return device;
    const names = row.table.values.map((column) => ownText(fieldNameOf(row, column)));
    if (names.includes("")) return new Refusal("the row has no field name");
    if (new Set(names).size < names.length) return new Refusal("the row has two fields with the same name");
    const types = this.#typesByDevice.get(device) ?? this.#types.of(device);
    this.#typesByDevice.set(device, types);
    const typeOf = await types;
    let timeName = "time_";
    while (names.includes(timeName)) timeName += "_";
    const columns = row.table.values.map((column, i) => {
      const name = names[i] ?? "";
      const node = name === "time" ? timeName : plainNode(name);
      const existing = typeOf(node);
      const own = newTypeOf(this.#plan, measurement, name, column);
      // As in line protocol, only numbers convert to the type of their series. The cluster rejects other mismatches.
      const converts = declaredKind(column) === undefined || (NUMERIC.includes(own) && NUMERIC.includes(existing));
      const type = givenType(options, name) ?? (converts ? existing : undefined) ?? own;
      return {
        at: column.at,
        name,
        measurement: node,
        type,
        read: fieldReader(column, name, type, options, this.#dates),
      };
    });
    const targets: Target[] = [];
    for (let from = 0; from < columns.length; from += MAX_BLOCK_COLUMNS)
      targets.push({ device, columns: columns.slice(from, from + MAX_BLOCK_COLUMNS) });
    return targets;
  }
}
