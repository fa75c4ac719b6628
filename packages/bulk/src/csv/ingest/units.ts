import { sql } from "@ringtide/client";
import { counted, forEachConcurrently, isTransient, listed, RingtideError } from "@ringtide/common";
import type { ImportSession } from "../../import-session.ts";
import type { Batch } from "./batch.ts";
import { SeriesTypes } from "./series-types.ts";
import { QUERIES_AT_ONCE } from "./targets.ts";

/** Each unit takes a statement, which must not dominate the import of a fleet. */
const MAX_SERIES = 10_000;
const MAX_NAMED = 5;

/** Stores the file's units in the attribute `unit`. It never replaces a unit, and a refusal does not stop the import. */
export class Units {
  readonly #session: ImportSession;
  readonly #signal: AbortSignal;
  readonly #isPreview: boolean;
  readonly #schema: SeriesTypes;
  readonly #seen = new Set<string>();
  readonly #conflicts: string[] = [];
  #isFull = false;
  #refused = 0;
  #refusal: RingtideError | undefined;

  constructor(session: ImportSession, signal: AbortSignal, isPreview: boolean) {
    this.#session = session;
    this.#signal = signal;
    this.#isPreview = isPreview;
    this.#schema = new SeriesTypes(session, signal);
  }

  /** Call it after the batch is written, so that its series exist. */
  async add(batch: Batch): Promise<void> {
    const missing: (readonly [path: string, unit: string])[] = [];
    await forEachConcurrently(this.#newUnits(batch), QUERIES_AT_ONCE, async ([device, units]) => {
      const existing = await this.#schema.unitsOf(device);
      for (const [measurement, unit] of units) {
        const path = `${device}.${measurement}`;
        const known = existing.get(measurement);
        if (known === undefined) missing.push([path, unit]);
        else if (known !== unit) this.#conflicts.push(`${path} (${known} in the cluster, ${unit} in the file)`);
      }
    });
    if (!this.#isPreview)
      await forEachConcurrently(missing, QUERIES_AT_ONCE, ([path, unit]) => this.#store(path, unit));
  }

  /** Returns the units of the series that get their first value, by device and measurement. */
  #newUnits(batch: Batch): ReadonlyMap<string, ReadonlyMap<string, string>> {
    const devices = new Map<string, Map<string, string>>();
    for (const { target, columns } of this.#isFull ? [] : batch.gathered)
      for (const [i, { measurement, unit }] of target.columns.entries()) {
        if (unit === undefined) continue;
        const path = `${target.device}.${measurement}`;
        if (this.#seen.has(path) || columns[i]?.every((value) => value === null) === true) continue;
        this.#isFull = this.#seen.size === MAX_SERIES;
        if (this.#isFull) return devices;
        this.#seen.add(path);
        devices.set(target.device, (devices.get(target.device) ?? new Map<string, string>()).set(measurement, unit));
      }
    return devices;
  }

  async #store(path: string, unit: string): Promise<void> {
    try {
      // Each refused privilege is a line in the audit log.
      if (this.#refusal?.code === "NO_PERMISSION") throw this.#refusal;
      const statement = sql`ALTER TIMESERIES ${sql.path(path)} ADD ATTRIBUTES unit = ${unit}`;
      await this.#session.execute(statement, { signal: this.#signal });
    } catch (error) {
      if (!(error instanceof RingtideError) || isTransient(error)) throw error;
      this.#refused++;
      this.#refusal ??= error;
    }
  }

  *notices(): Generator<string> {
    if (this.#conflicts.length > 0)
      yield `the units differ, and values are not converted: ${listed(this.#conflicts.toSorted(), MAX_NAMED)}`;
    if (this.#refusal !== undefined)
      yield `${counted(this.#refused, "unit")} could not be stored in the attribute unit: ${this.#refusal.message}`;
    if (this.#isFull)
      yield `only the first ${MAX_SERIES.toLocaleString("en-US")} series get the attribute unit: set it for the others with ALTER TIMESERIES`;
  }
}
