import { getHeapStatistics } from "node:v8";
import type { Precision } from "@ringtide/common";
import type { ImportSession } from "../import-session.ts";
import type { Footprint } from "./checks/footprint.ts";
import { deviceForChoice } from "./devices/names.ts";
import type { Table, TableParts } from "./files/table.ts";
import type { Place } from "./ingest/resume-position.ts";
import type { Defaults, PlanParts } from "./plan.ts";
import { type Prepared, prepare } from "./prepare.ts";

/** Estimates of what a prepared table keeps in memory: its first rows as fields, and the series of each device. */
const SAMPLE_BYTES = 128 * 1024;
const SAMPLE_FACTOR = 8;
const DEVICE_BYTES = 1000;
/** The devices that a table lists in its footprint even if it is not kept. */
const MIN_DEVICES = 10;

export interface PlanningParts extends Pick<TableParts, "options" | "signal" | "say" | "onFailure"> {
  readonly session: ImportSession;
  readonly isPreview: boolean;
  /** Reports the bytes that the current pass has read of a table. Only the last pass of an import writes. */
  readonly passed: (table: Table, bytes: number, isWriting: boolean) => void;
  readonly defaults?: Defaults | undefined;
  readonly opened?: PlanParts["opened"];
  /** Where an interrupted import of the table, with the same options, has stopped. */
  readonly placeOf?: (table: Table) => Promise<Place | undefined>;
}

/** The memory for the prepared tables of one import. A table that does not fit is prepared again when it is needed. */
export class PlanMemory {
  #freeBytes = getHeapStatistics().heap_size_limit / 8;

  take({ sizeBytes }: Table, { footprint }: Prepared): boolean {
    const bytes = SAMPLE_FACTOR * Math.min(sizeBytes, SAMPLE_BYTES) + DEVICE_BYTES * (footprint.devices?.size ?? 0);
    const fits = this.#freeBytes > 0;
    this.#freeBytes -= bytes;
    return fits;
  }
}

/** A table that has passed the checks of its own rows. */
export class PlannedTable {
  readonly table: Table;
  /** Where its import starts. */
  readonly first: Place;
  readonly footprint: Footprint;
  /** Its device, or the parent of its devices. Undefined if it has paths of its own. */
  readonly into: string | undefined;
  /** Whether the import may give it a device below `into`. */
  readonly isMovable: boolean;
  readonly namesDevices: boolean;
  readonly width: number;
  readonly cells: number;
  /** The time zone of dates without an offset. */
  readonly zone: string;
  readonly #parts: PlanningParts;
  #prepared: Prepared | undefined;

  constructor(table: Table, prepared: Prepared, first: Place, parts: PlanningParts, isKept: boolean) {
    const { rows, footprint, hasNullMarks } = prepared;
    const isListed = isKept || (footprint.devices?.size ?? 0) <= MIN_DEVICES;
    this.table = table;
    this.first = hasNullMarks === true ? { ...first, hasNullMarks } : first;
    this.footprint = isListed ? footprint : { range: footprint.range, devices: undefined };
    this.into = rows.plan.options.into;
    this.isMovable = prepared.isMovable === true;
    this.namesDevices = prepared.namesDevices === true;
    this.width = rows.width;
    this.cells = rows.width * rows.plan.rows;
    this.zone = rows.plan.options.zone ?? "UTC";
    this.#parts = parts;
    this.#prepared = isKept ? prepared : undefined;
  }

  /** Reports the progress of a pass that does not write. */
  readonly checked = (bytes: number): void => this.#parts.passed(this.table, bytes, false);

  /** The notices of the first pass were said when the table was planned. */
  async prepared(): Promise<Prepared> {
    return this.#prepared ?? (await prepareTable(this.table, this.first, { ...this.#parts, say: () => {} }));
  }

  /** Frees its memory. If it is needed again, it gets the types that its series have by then. */
  forget(): void {
    this.#prepared = undefined;
  }
}

export async function prepareTable(table: Table, { hasNullMarks }: Place, parts: PlanningParts): Promise<Prepared> {
  const { session, signal, say, passed, opened } = parts;
  const { path, storedAt, options } = table;
  const into = parts.defaults?.into === undefined ? undefined : deviceForChoice(parts.defaults.into, table);
  const prepared = await prepare(path, session, {
    storedAt,
    options,
    defaults: { ...parts.defaults, into, hasNullMarks: hasNullMarks ?? parts.defaults?.hasNullMarks },
    opened,
    precision: session.cluster.precision as Precision,
    signal,
    say,
    passed: (bytes) => passed(table, bytes, false),
  });
  for (const column of prepared.skipped) say(`skipped: ${column}`);
  return prepared;
}
