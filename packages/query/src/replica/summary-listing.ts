import { DEVICE_TAG } from "@ringtide/sql";
import type { QueryPacer } from "../budget.ts";
import type { Operation } from "../model.ts";
import { mergeSorted } from "../operators/merge.ts";
import { listedName } from "../summary-rows.ts";
import { endOfNode } from "./device-paths.ts";
import { type Tagged, tagOf, tagsOf } from "./series-tags.ts";
import type { Derived, DeviceSource } from "./summary-cache.ts";

export type Summary = Extract<Operation, { kind: "summary" }>;

/** The memory of an entry of a set or map, excluding its characters. */
export const ENTRY_BYTES = 64;
/** This many texts are sorted without a pause. */
export const TEXTS_AT_ONCE = 4096;

export async function sorted(texts: Iterable<string>, pacer: QueryPacer): Promise<readonly string[]> {
  const all = Array.from(texts);
  const runs: string[][] = [];
  for (let from = 0; from < all.length; from += TEXTS_AT_ONCE) {
    runs.push(all.slice(from, from + TEXTS_AT_ONCE).sort());
    if (pacer.isDue) await pacer.pace();
  }
  return await mergeSorted(runs, (text) => text, pacer);
}

export interface Row {
  readonly key: string;
  readonly details: string;
}

/** Entries by key. The first node below root is the database, and the second the measurement. */
export abstract class Listing<Entry = unknown> implements Derived {
  bytes = 0;
  protected readonly entries = new Map<string, Entry>();
  /** Replaced by every change. */
  #result: { rows?: readonly Row[] } = {};
  #measurement = { path: "", name: "" };

  abstract add(device: string, schema: DeviceSource): void;

  protected abstract detailsOf(entry: Entry, pacer: QueryPacer): readonly string[] | Promise<readonly string[]>;

  /** A device directly below root is in a measurement of its own name. */
  protected measurementOf(device: string): { readonly path: string; readonly name: string } {
    const { path } = this.#measurement;
    const databaseEnd = endOfNode(device, "root.".length);
    const end = databaseEnd === device.length ? databaseEnd : endOfNode(device, databaseEnd + 1);
    if (end !== path.length || !device.startsWith(path)) {
      const node = device.slice(end === databaseEnd ? "root.".length : databaseEnd + 1, end);
      this.#measurement = { path: device.slice(0, end), name: listedName(node) };
    }
    return this.#measurement;
  }

  /** Call it for every change, with the memory that it has added. */
  protected changed(bytes: number): void {
    this.bytes += bytes;
    this.#result = {};
  }

  async rows(pacer: QueryPacer): Promise<readonly Row[]> {
    // Another query may add devices during a pause, and must then not find these rows.
    const result = this.#result;
    if (result.rows !== undefined) return result.rows;
    const rows: Row[] = [];
    for (const key of await sorted(this.entries.keys(), pacer)) {
      const all = this.detailsOf(this.entries.get(key) as Entry, pacer);
      for (const details of all instanceof Promise ? await all : all) rows.push({ key, details });
      if (pacer.isDue) await pacer.pace();
    }
    result.rows = rows;
    return rows;
  }
}

/** The tags of a series, with `device` as `DEVICE_TAG` defines it, and without the empty ones. */
export function listedTags(series: Tagged): ReadonlyMap<string, string> {
  const tags = tagsOf(series).set("device", tagOf(series, DEVICE_TAG) ?? "");
  for (const [key, value] of tags) if (value === "") tags.delete(key);
  return tags;
}
