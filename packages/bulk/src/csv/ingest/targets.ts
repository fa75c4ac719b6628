import { asRingtideError, forEachConcurrently, splitPath } from "@ringtide/common";
import { ownPath } from "@ringtide/sql";
import { MAX_BLOCK_COLUMNS, type SeriesTypeName } from "@ringtide/tsfile";
import type { ImportSession } from "../../import-session.ts";
import { keyOf, nodeOf } from "../columns/column-headers.ts";
import type { PlannedColumn } from "../columns/planned-columns.ts";
import { withTags } from "../columns/tag-columns.ts";
import { type ValueReader, valueReader } from "../columns/value-reader.ts";
import { ownText, Refusal, shown } from "../options.ts";
import type { CsvRecord } from "../parsing/records.ts";
import type { Plan } from "../plan.ts";
import type { TimeReader } from "../times/time-reader.ts";
import { SeriesTypes } from "./series-types.ts";

/** A device and the columns that are written to it. */
export interface Target {
  readonly device: string;
  readonly columns: readonly Omit<TargetColumn, "column" | "isInferred">[];
}

/** A column and one type that it is stored as. */
export interface ColumnUse {
  readonly column: PlannedColumn;
  readonly type: SeriesTypeName;
  /** Whether some series gets this type only by inference from the values. */
  isInferred: boolean;
}

interface TargetColumn extends ColumnUse {
  readonly at: number;
  readonly name: string;
  readonly measurement: string;
  readonly unit?: string | undefined;
  readonly read: ValueReader;
}

interface TargetParts {
  readonly session: ImportSession;
  readonly plan: Plan;
  readonly times: TimeReader;
}

const NUMERIC: ReadonlySet<SeriesTypeName> = new Set(["INT32", "INT64", "FLOAT", "DOUBLE"]);

export const QUERIES_AT_ONCE = 8;
/** Beyond this many keys, the cache is cleared and types are looked up again. */
const MAX_KNOWN_KEYS = 50_000;

/**
 * Maps rows to series. A type comes from the header, the existing series, its template or the values, in that order.
 */
export class Targets {
  readonly #parts: TargetParts;
  readonly #types: SeriesTypes;
  /** Keyed by `keyOf`. */
  readonly #known = new Map<string, readonly Target[] | Refusal>();
  /** With --measurement-column, many keys have the same device. */
  readonly #typesByDevice = new Map<string, ReturnType<SeriesTypes["of"]>>();
  /** Devices share their columns. */
  readonly #columns = new Map<PlannedColumn, TargetColumn[]>();

  constructor(parts: TargetParts) {
    this.#parts = parts;
    this.#types = new SeriesTypes(parts.session, parts.plan.file.signal);
  }

  /** The columns of the records passed to `learn`. */
  get uses(): readonly ColumnUse[] {
    return [...this.#columns.values()].flat();
  }

  /** Must complete before `of` is called for these records. */
  async learn(records: readonly CsvRecord[]): Promise<void> {
    const { plan } = this.#parts;
    if (this.#known.size > MAX_KNOWN_KEYS) {
      this.#known.clear();
      this.#typesByDevice.clear();
    }
    const unknown = new Map<string, CsvRecord>();
    for (const record of records) {
      const key = keyOf(record.fields, plan);
      if (!this.#known.has(key)) unknown.set(key, record);
    }
    await forEachConcurrently(unknown, QUERIES_AT_ONCE, async ([key, { fields }]) => {
      this.#known.set(ownText(key), await this.#find(fields));
    });
  }

  of(record: CsvRecord): readonly Target[] | Refusal {
    return this.#known.get(keyOf(record.fields, this.#parts.plan)) as readonly Target[] | Refusal;
  }

  async #find(fields: readonly string[]): Promise<readonly Target[] | Refusal> {
    const { columnsByMeasurement, deviceColumns, tagColumns, measurementAt, options } = this.#parts.plan;
    const textAt = (at: number) => ownText(fields[at]?.trim() ?? "");
    const columns = columnsByMeasurement.get(measurementAt === undefined ? "" : textAt(measurementAt));
    if (columns === undefined) return new Refusal("the row has no measurement");
    const parent =
      deviceColumns.length === 0 ? (options.into ?? "") : deviceOf(deviceColumns.map(textAt), options.into);
    if (parent instanceof Refusal) return parent;
    const named = withTags(
      parent,
      tagColumns.map(({ key, at }) => [key, textAt(at)]),
    );
    if (named instanceof Refusal) return named;
    const targets: Target[] = [];
    await forEachConcurrently(
      Map.groupBy(columns, ({ device }) => device ?? named),
      QUERIES_AT_ONCE,
      async ([device, own]) => {
        const typeOf = own.every(({ type }) => type !== undefined) ? undefined : await this.#typesOf(device);
        const all = own.map((column) => this.#column(column, typeOf?.(column.measurement)));
        for (let from = 0; from < all.length; from += MAX_BLOCK_COLUMNS)
          targets.push({ device, columns: all.slice(from, from + MAX_BLOCK_COLUMNS) });
      },
    );
    return targets;
  }

  #typesOf(device: string): ReturnType<SeriesTypes["of"]> {
    const types = this.#typesByDevice.get(device) ?? this.#types.of(device);
    if (this.#parts.plan.measurementAt !== undefined) this.#typesByDevice.set(device, types);
    return types;
  }

  #column(column: PlannedColumn, existing: SeriesTypeName | undefined): TargetColumn {
    const { at, name, measurement } = column;
    const type = column.type ?? existing ?? column.inferred;
    const known = this.#columns.get(column) ?? [];
    this.#columns.set(column, known);
    let found = known.find((one) => one.type === type);
    if (found === undefined) {
      const read = valueReader(type, column, this.#parts.times);
      const unit = NUMERIC.has(type) ? column.seriesUnit : undefined;
      found = { column, at, name, measurement, type, unit, read, isInferred: false };
      known.push(found);
    }
    found.isInferred ||= column.type === undefined && existing === undefined;
    return found;
  }
}

/** `levels` holds the fields of the device columns. The first may be a full path. */
export function deviceOf(levels: readonly string[], into: string | undefined): string | Refusal {
  const [text = "", ...below] = levels;
  if (levels.includes("")) return new Refusal("the row has no device");
  const isPath = text.startsWith("root.");
  if (isPath === (into !== undefined))
    // `check` in prepare.ts recognizes this reason by its ending.
    return new Refusal(`the device ${shown(text)} ${isPath ? "is a full path: omit" : "is not a path: pass"} --into`);
  const device = [isPath ? ownPath(text) : `${into}.${nodeOf(text)}`, ...below.map(nodeOf)].join(".");
  try {
    splitPath(device);
    return device;
  } catch (error) {
    return new Refusal(asRingtideError(error).message);
  }
}
