import { type ErrorCode, pathTooLongError } from "@ringtide/common";
import type { Adjustment, DeviceRows } from "@ringtide/session";
import {
  anyLayoutOf,
  type Column,
  columnFromValues,
  DataType,
  isLargeInteger,
  isSendable,
  MAX_BLOCK_COLUMNS,
  type RowBuilder,
  type SeriesType,
  storedType,
  typeName,
  type Value,
} from "@ringtide/tsfile";
import { converted } from "./conversion.ts";
import type { EventCounts } from "./event-counts.ts";
import { type Layout, MAX_BATCH_ROWS, type ParsedRows } from "./parsed-rows.ts";

/** Why values are not written. The message names the series. */
export interface Reason {
  readonly code: ErrorCode;
  readonly message: string;
}

/** A value, row or line that was not written. */
export interface Refusal extends Reason {
  /** The number of its line or message. */
  readonly origin: number;
  /** Set if it is about a whole row, and not about one value. */
  readonly points?: number;
}

/** The type in which a field's values are sent, or the reason to send none. */
type Verdict = SeriesType | Reason;

/** The values of one measurement. */
interface Field {
  readonly name: string;
  readonly cells: number[];
  /** For each cell, the position of its row among the device's rows. */
  readonly places: number[];
}

/** The types that a device's series probably have. */
export interface Hints {
  typeOf(measurement: string): SeriesType | undefined;
  /** True if a value that does not fit may be refused without asking the leader. */
  readonly isTrusted: boolean;
}

/** A row with more text is sent as a block, which the memtable need not copy. */
const MAX_ROW_TEXT_BYTES = 20 * 1024;

/** If a block would have more than this many cells per value, each field gets its own block. */
const MAX_SPARSENESS = 16;

/** The verdict on a field that another part of a split device sends or reports. */
const ELSEWHERE: Reason = { code: "INTERNAL", message: "" };

/** The rows of one device in a batch, and the types in which their values are sent. */
export class DeviceValues {
  readonly device: string;
  readonly rows: number[] = [];
  readonly #batch: ParsedRows;
  readonly #layouts: Layout[] = [];
  /** What is certain about some fields. */
  #judged: Map<string, Verdict> | undefined;
  /** The verdicts for the next attempt. Undefined if all values are sent as they are, which is the usual case. */
  #verdicts: Map<string, Verdict> | undefined;
  #fields: readonly Field[] | undefined;
  /** For each field that has asked to widen its series: why that was refused, if it was. */
  #widenings: Map<string, string | undefined> | undefined;

  constructor(batch: ParsedRows, device: string) {
    this.#batch = batch;
    this.device = device;
  }

  add(row: number): void {
    const layout = this.#batch.layouts[row] as Layout;
    this.rows.push(row);
    // Looking only at the latest layouts keeps this fast, and a repeated layout does no harm.
    const layouts = this.#layouts;
    if (layouts.at(-1) !== layout && !layouts.includes(layout, -8)) layouts.push(layout);
  }

  /** Splits the values by rows into earlier and later ones. Returns undefined for a single row. */
  splitRows(): readonly DeviceValues[] | undefined {
    return halvesOf(this.rows)?.map((rows) => this.#copy(rows));
  }

  /** Splits the values by fields. Returns undefined if only one field is left to send. */
  splitFields(): readonly DeviceValues[] | undefined {
    const sent = this.measurements.filter((name) => typeof this.#judged?.get(name) !== "object");
    return halvesOf(sent)?.map((names, half) => {
      const copy = this.#copy(this.rows);
      const own = new Set(names);
      // The first half also reports the fields that were refused before.
      for (const name of half === 0 ? sent : this.measurements) if (!own.has(name)) copy.#judged?.set(name, ELSEWHERE);
      return copy;
    });
  }

  #copy(rows: readonly number[]): DeviceValues {
    const copy = new DeviceValues(this.#batch, this.device);
    for (const row of rows) copy.add(row);
    copy.#judged = new Map(this.#judged);
    copy.#widenings = new Map(this.#widenings);
    return copy;
  }

  get measurements(): readonly string[] {
    const [first] = this.#layouts;
    if (first !== undefined && this.#layouts.length === 1) return first.measurements;
    return Array.from(new Set(this.#layouts.flatMap(({ measurements }) => measurements)));
  }

  /** Records a field's type or refusal. Returns false if that changes nothing. A refusal is final. */
  judge(measurement: string, verdict: Verdict): boolean {
    const before = this.#judged?.get(measurement);
    if (before === verdict || typeof before === "object") return false;
    this.#judged = (this.#judged ?? new Map<string, Verdict>()).set(measurement, verdict);
    return true;
  }

  refuseAll(reason: Reason): void {
    for (const name of this.measurements) this.judge(name, reason);
  }

  /** The measurements that may still be written. */
  get unrefused(): readonly string[] {
    return this.measurements.filter((name) => typeof this.#judged?.get(name) !== "object");
  }

  get isRefused(): boolean {
    return this.measurements.every((name) => typeof this.#judged?.get(name) === "object");
  }

  /** True if the last attempt converted or left out values. */
  get hasVerdicts(): boolean {
    return this.#verdicts !== undefined;
  }

  /** Chooses the types for the next attempt. */
  settle(hints: Hints): void {
    let isUsual = this.#judged === undefined;
    for (const { measurements, types } of this.#layouts)
      for (let i = 0; i < types.length; i++) {
        const hint = hints.typeOf(measurements[i] as string);
        isUsual &&= hint === types[i] || (hint === undefined && this.#layouts.length === 1);
      }
    this.#verdicts = isUsual
      ? undefined
      : new Map(this.#allFields().map((field) => [field.name, this.#verdictOn(field, hints)]));
  }

  /** Returns the fields of which the next attempt would lose values unless their series is widened. Each comes only once. */
  fieldsToWiden(): readonly string[] {
    if (this.#verdicts === undefined) return [];
    const names: string[] = [];
    for (const { name, cells } of this.#allFields()) {
      if (this.#verdicts.get(name) !== DataType.INT64 || this.#widenings?.has(name)) continue;
      if (!cells.some((cell) => needsDouble(this.#batch, cell))) continue;
      const large = cells.map((cell) => this.#batch.valueAt(cell)).find(isLargeInteger);
      if (large === undefined) names.push(name);
      else
        this.noteWidening(
          name,
          `it cannot become DOUBLE, because the value ${large} in the same write is beyond ±2^53`,
        );
    }
    return names;
  }

  noteWidening(name: string, refusal: string | undefined): void {
    this.#widenings ??= new Map();
    this.#widenings.set(name, refusal);
    if (refusal === undefined) this.judge(name, DataType.DOUBLE);
  }

  #verdictOn({ name, cells }: Field, hints: Hints): Verdict {
    const judged = this.#judged?.get(name);
    if (judged !== undefined) return judged;
    const hint = hints.typeOf(name);
    if (hint !== undefined && (hints.isTrusted || cells.every((cell) => this.#fits(cell, hint)))) return hint;
    return typeOfNewSeries(this.#batch, cells);
  }

  #fits(cell: number, verdict: Verdict): boolean {
    if (typeof verdict === "object") return false;
    return this.#batch.typeAt(cell) === verdict || this.#batch.valueAs(cell, verdict) !== undefined;
  }

  #allFields(): readonly Field[] {
    this.#fields ??= this.#findFields();
    return this.#fields;
  }

  #findFields(): readonly Field[] {
    const { starts, layouts } = this.#batch;
    const fields = new Map(this.measurements.map((name): [string, Field] => [name, { name, cells: [], places: [] }]));
    this.rows.forEach((row, place) => {
      (layouts[row] as Layout).measurements.forEach((name, i) => {
        const { cells, places } = fields.get(name) as Field;
        cells.push((starts[row] as number) + i);
        places.push(place);
      });
    });
    return Array.from(fields.values());
  }

  /** True if the rows are sent as blocks, rather than in a row batch. */
  get needsTablets(): boolean {
    return this.rows.length > MAX_BATCH_ROWS || this.rows.some((row) => needsBlock(this.#batch, row));
  }

  /** Adds the converted rows, without the values that are refused. */
  addTo(builder: RowBuilder): void {
    const batch = this.#batch;
    for (const row of this.rows) {
      const { measurements, types, values } = fitting(batch, row, this.#verdicts);
      // Only some of the measurements of a sendable layout are left, and no value fits a BLOB.
      if (values.length > 0) builder.addRow(this.device, anyLayoutOf(measurements, types), batch.timeOf(row), values);
    }
  }

  /** Returns the values as tablets. A series is in only one of them, so their order does not matter. */
  asTablets(): readonly DeviceRows[] {
    if (this.#verdicts === undefined && this.#layouts.length === 1 && this.measurements.length <= MAX_BLOCK_COLUMNS)
      return [this.#uniformTablet()];
    const fields = this.#allFields().flatMap((field) => this.#fittingPart(field));
    const values = fields.reduce((sum, { cells }) => sum + cells.length, 0);
    if (values === 0) return [];
    const isDense = fields.length * this.rows.length <= MAX_SPARSENESS * values && fields.length <= MAX_BLOCK_COLUMNS;
    return isDense ? [this.#tablet(fields)] : fields.map((field) => this.#tablet([field]));
  }

  /** The usual case needs no list of cells per field. */
  #uniformTablet(): DeviceRows {
    const batch = this.#batch;
    const { measurements, types } = this.#layouts[0] as Layout;
    const starts = this.rows.map((row) => batch.starts[row] as number);
    const times = batch.column(DataType.INT64, starts, types.length).values as BigInt64Array;
    return { device: this.device, measurements, times, columns: types.map((type, i) => batch.column(type, starts, i)) };
  }

  #fittingPart(field: Field): readonly Field[] {
    const verdict = this.#verdicts?.get(field.name);
    if (verdict === undefined) return [field];
    const fits = field.cells.map((cell) => this.#fits(cell, verdict));
    const kept = (numbers: readonly number[]): number[] => numbers.filter((_, i) => fits[i]);
    return fits.includes(true) ? [{ name: field.name, cells: kept(field.cells), places: kept(field.places) }] : [];
  }

  #tablet(fields: readonly Field[]): DeviceRows {
    const batch = this.#batch;
    const full = fields.find(({ places }) => places.length === this.rows.length);
    const places = full?.places ?? Array.from(new Set(fields.flatMap((field) => field.places))).sort((a, b) => a - b);
    const timeCells = places.map((place) => batch.timeCellOf(this.rows[place] as number));
    return {
      device: this.device,
      measurements: fields.map(({ name }) => name),
      times: batch.column(DataType.INT64, timeCells).values as BigInt64Array,
      columns: fields.map((field) => this.#column(field, places)),
    };
  }

  #column(field: Field, places: readonly number[]): Column {
    const batch = this.#batch;
    let next = 0;
    const cells =
      field.cells.length === places.length
        ? field.cells
        : places.map((place) => (field.places[next] === place ? (field.cells[next++] as number) : -1));
    const own = batch.typeAt(field.cells[0] as number);
    const type = this.#verdicts?.get(field.name) as SeriesType | undefined;
    if (type === undefined || field.cells.every((cell) => batch.typeAt(cell) === storedType(type)))
      return batch.column(own, cells);
    return columnFromValues(
      type,
      cells.map((cell) => (cell < 0 ? null : batch.valueAs(cell, type))),
    );
  }

  /** Reports the values that the last attempt left out or reinterpreted, and returns the number of those that it sent. */
  tally(refuse: (refusal: Refusal) => void, adjustments: EventCounts<Adjustment>): number {
    const batch = this.#batch;
    if (this.#verdicts === undefined)
      return this.rows.reduce((sum, row) => sum + (batch.layouts[row] as Layout).types.length, 0);
    let points = 0;
    for (const { name, cells, places } of this.#allFields()) {
      const verdict = this.#verdicts.get(name) as Verdict;
      if (verdict === ELSEWHERE) continue;
      const path = `${this.device}.${name}`;
      cells.forEach((cell, i) => {
        const origin = batch.origins[this.rows[places[i] as number] as number] as number;
        if (typeof verdict === "object") refuse({ origin, code: verdict.code, message: verdict.message });
        else if (!this.#fits(cell, verdict))
          refuse({ origin, ...mismatch(path, verdict, batch.valueAt(cell), this.#widenings?.get(name)) });
        else {
          points++;
          if (batch.messages !== undefined && batch.typeAt(cell) !== verdict)
            noteReinterpreted(adjustments, { batch, cell, origin }, path, verdict);
        }
      });
    }
    return points;
  }
}

/** The first value decides, except that integers give way to floats. */
export function typeOfNewSeries(batch: ParsedRows, cells: readonly number[]): SeriesType {
  const first = batch.typeAt(cells[0] as number);
  const widens = first === DataType.INT64 && cells.some((cell) => batch.typeAt(cell) === DataType.DOUBLE);
  return widens ? DataType.DOUBLE : first;
}

/** True for a value that fits a DOUBLE series, but not an INT64 series. */
export function needsDouble(batch: ParsedRows, cell: number): boolean {
  if (batch.typeAt(cell) === DataType.INT64) return false;
  return batch.valueAs(cell, DataType.INT64) === undefined && batch.valueAs(cell, DataType.DOUBLE) !== undefined;
}

export function pathTooLong(path: string): Reason {
  const { code, message } = pathTooLongError(path);
  return { code, message };
}

export function mismatch(path: string, type: SeriesType, value: Value, advice?: string): Reason {
  const shown = typeof value === "string" ? "a string" : String(value);
  return {
    code: "TYPE_MISMATCH",
    message: `${path} is ${typeName(type)}, but the value is ${shown}${advice === undefined ? "" : `: ${advice}`}`,
  };
}

/** Counts a stored value if it fits its series only as another kind of value. */
export function noteReinterpreted(
  adjustments: EventCounts<Adjustment>,
  { batch, cell, origin }: { readonly batch: ParsedRows; readonly cell: number; readonly origin: number },
  path: string,
  type: SeriesType,
): void {
  const value = batch.valueAt(cell);
  if (converted(value, type) !== undefined) return;
  const how = storedType(type) === DataType.TEXT && typeof value !== "boolean" ? "numberAsText" : "valueConverted";
  const shown = typeof value === "string" ? `the text "${value}"` : value;
  adjustments.add(how, 1, `${path} is ${typeName(type)}, so ${shown} was converted`, batch.messages?.topicOf(origin));
}

/** True if a row has too many names or too much text for a row batch. */
export function needsBlock(batch: ParsedRows, row: number): boolean {
  return !isSendable(batch.layouts[row] as Layout) || batch.textBytesOf(row) > MAX_ROW_TEXT_BYTES;
}

/** Converts the values of a row, and leaves out those that are refused. */
function fitting(batch: ParsedRows, row: number, verdicts: ReadonlyMap<string, Verdict> | undefined) {
  const kept = { measurements: [] as string[], types: [] as SeriesType[], values: [] as Value[] };
  (batch.layouts[row] as Layout).measurements.forEach((name, i) => {
    const cell = (batch.starts[row] as number) + i;
    const type = verdicts === undefined ? batch.typeAt(cell) : verdicts.get(name);
    if (typeof type !== "number") return;
    const value = type === batch.typeAt(cell) ? batch.valueAt(cell) : batch.valueAs(cell, type);
    if (value === undefined) return;
    kept.measurements.push(name);
    kept.types.push(type);
    kept.values.push(value);
  });
  return kept;
}

export function halvesOf<T>(items: readonly T[]): readonly (readonly T[])[] | undefined {
  const middle = items.length >>> 1;
  return middle === 0 ? undefined : [items.slice(0, middle), items.slice(middle)];
}
