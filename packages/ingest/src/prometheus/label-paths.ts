import { MAX_PATH_LENGTH, murmur3 } from "@ringtide/common";
import { type FieldReader, fieldTag } from "@ringtide/proto";
import { internalized, MAX_PARTS_BYTES, type Name, type NameCache } from "../lines/name-cache.ts";
import { malformed, sortTags, taggedDevice } from "../lines/paths.ts";
import type { Reason } from "../rows/device-values.ts";
import { hashOf, type Label, readLabel } from "./label.ts";

/** The first field of a TimeSeries. */
export const LABEL = fieldTag(1, "bytes");

const METRIC_LABEL = "__name__";
/** More than the labels of any valid path take. It bounds the work for one series. */
export const MAX_LABELS_BYTES = 8 * MAX_PATH_LENGTH;
const SHOWN_CHARACTERS = 200;

/** Finds the devices of the series in one message. The metric is the measurement, and the other labels are tags. */
export class LabelPaths {
  readonly #cache: NameCache;
  readonly #database: string;
  /** Differs from the scope of line protocol's names, in which the same bytes would mean another path. */
  readonly #scope: string;
  readonly #seed: number;
  readonly #salt: number;
  readonly #view: DataView;
  #last: Name | undefined;

  constructor(cache: NameCache, view: DataView, database: string, salt: number) {
    this.#cache = cache;
    this.#view = view;
    this.#database = database;
    this.#scope = internalized(`labels in ${database}`);
    this.#seed = murmur3(this.#scope, 0) | 0;
    this.#salt = salt;
  }

  /**
   * Returns the series that followed the previous one last time, if its labels are at the reader's position, and then
   * skips them. Senders repeat their order, so this is the usual case.
   */
  expected(reader: FieldReader): Name | undefined {
    const name = this.#last?.next;
    if (name?.scope !== this.#scope || !name.hasPartsAt(this.#view, reader.pos, reader.len)) return undefined;
    if (reader.buf[reader.pos + name.length] === LABEL) return undefined;
    reader.pos += name.length;
    this.#last = name;
    return name;
  }

  /** Returns the device for a range that has only labels, and is not the end of its series. */
  find(reader: FieldReader, from: number, to: number): Name | string | Reason {
    if (to - from > MAX_PARTS_BYTES) return this.deviceOf(reader, from, to);
    const cache = this.#cache;
    cache.trim();
    const hash = hashOf(this.#view, from, to, this.#seed);
    let name = cache.candidate(this.#scope, hash);
    if (name?.length !== to - from || !name.hasPartsAt(this.#view, from, reader.len)) {
      const labels = this.#labelsIn(reader, from, to);
      const device = deviceFor(this.#database, labels);
      if (typeof device !== "string") return device;
      name = cache.addParts(this.#scope, hash, labels, device);
      name.slotHash = murmur3(device, this.#salt) | 0;
    }
    if (this.#last !== undefined) this.#last.next = name;
    this.#last = name;
    return name;
  }

  /** Converts the labels among the fields in a range, without the cache. */
  deviceOf(reader: FieldReader, from: number, to: number): string | Reason {
    return deviceFor(this.#database, this.#labelsIn(reader, from, to));
  }

  #labelsIn(reader: FieldReader, from: number, to: number): readonly Label[] {
    const { pos } = reader;
    const labels: Label[] = [];
    for (reader.pos = from; reader.pos < to; ) {
      const start = reader.pos;
      const tag = reader.tag();
      if (tag === LABEL) labels.push(readLabel(reader, this.#view, start));
      else reader.skipField(tag, 1);
    }
    reader.pos = pos;
    return labels;
  }
}

function deviceFor(database: string, labels: readonly Label[]): string | Reason {
  const device = pathOf(database, labels.slice());
  return typeof device === "string" ? device : { code: device.code, message: `${shown(labels)}: ${device.message}` };
}

/** Sorts the labels. The mapping is stored in the paths, so it must never change. */
function pathOf(database: string, labels: Label[]): string | Reason {
  if (labels.some(({ isText }) => !isText)) return malformed("a label is not valid UTF-8");
  const repeated = sortTags(labels);
  if (labels[0]?.name === "") return malformed("a label has no name");
  if (repeated !== undefined) return malformed(`the label ${repeated.name.slice(0, SHOWN_CHARACTERS)} is repeated`);
  const metric = labels.find(({ name }) => name === METRIC_LABEL)?.value ?? "";
  if (metric === "") return malformed(`the label ${METRIC_LABEL} is missing`);
  // In Prometheus, a label with an empty value is the same as none.
  const tags = labels.filter(({ name, value }) => value !== "" && name !== METRIC_LABEL);
  return taggedDevice(database, metric, tags);
}

function shown(labels: readonly Label[]): string {
  const text = labels.map(({ name, value }) => `${name}=${JSON.stringify(value)}`).join(", ");
  return `{${text.length > SHOWN_CHARACTERS ? `${text.slice(0, SHOWN_CHARACTERS).toWellFormed()}…` : text}}`;
}
