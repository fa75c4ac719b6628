import { asRingtideError, ByteCache, type ErrorCode, RingtideError } from "@ringtide/common";
import type { Adjustment, ProtocolCounts } from "@ringtide/session";
import { DataType } from "@ringtide/tsfile";
import type { Reason } from "../rows/device-values.ts";
import { type FieldType, type Layout, layoutFor, RowBatch } from "../rows/row-batch.ts";
import type { Receipt } from "./message.ts";

/** A bigint is an integer that a double cannot hold. */
export type Scalar = number | bigint | boolean | string;

/** A message that is being converted to rows. */
export interface Reading {
  readonly topic: string;
  readonly isRetained: boolean;
  readonly into: Gathering;
  /** The keys and elements read so far, at all depths. */
  names: number;
  badElements: number;
}

/** Rejects the message, or a part of it, and names its topic. */
export function refuse({ topic, into }: Reading, { code, message }: Reason): void {
  into.refuse({ code, message: `topic ${topic.slice(0, 100)}: ${message}` });
}

const MAX_BAD_ELEMENTS = 100;
const REST_UNREAD = "; the rest of the message was not read";

/** Rejects one element, row or line for an error, so that the others are written. Throws if it is one too many. */
export function refuseElement(reading: Reading, thrown: unknown): void {
  const { code, message } = asRingtideError(thrown);
  // An error takes a few microseconds, and one message may have 100,000 elements.
  if (++reading.badElements <= MAX_BAD_ELEMENTS && code !== "TABLET_TOO_LARGE") refuse(reading, { code, message });
  else throw message.endsWith(REST_UNREAD) ? thrown : new RingtideError(code, message + REST_UNREAD);
}

interface Events {
  count: number;
  readonly example: string;
}

/** Messages that are written together: their rows, and what was rejected or adjusted while they were read. */
export class Gathering {
  readonly batch = new RowBatch();
  /** A row's origin is the position of its message here. */
  readonly receipts: Receipt[] = [];
  payloadBytes = 0;
  readonly #refused = new Map<ErrorCode, Events>();
  readonly #adjusted = new Map<Adjustment, Events>();

  /** The position of the message that is being read. */
  get origin(): number {
    return this.receipts.length - 1;
  }

  get sizeBytes(): number {
    return Math.max(this.batch.sizeBytes, this.payloadBytes);
  }

  addRow(device: string, layout: Layout, values: readonly Scalar[], time: number | bigint): void {
    const { batch } = this;
    for (let i = 0; i < values.length; i++) {
      const value = values[i] as Scalar;
      if (typeof value === "number") batch.addDouble(value);
      else if (typeof value === "string") batch.addText(value);
      else if (typeof value === "boolean") batch.addBoolean(value);
      else batch.addInteger(value);
    }
    batch.endRow(device, layout, time, this.origin);
  }

  /** Rejects the message that is being read, or a part of it. */
  refuse({ code, message }: Reason): void {
    const receipt = this.receipts.at(-1) as Receipt;
    receipt.refusal ??= { code, message };
    add(this.#refused, code, 1, message);
  }

  adjusted(how: Adjustment, count: number, example: string): void {
    add(this.#adjusted, how, count, example);
  }

  /** Reports the counts, once for each reason. */
  report(counts: ProtocolCounts): void {
    for (const [code, { count, example }] of this.#refused) counts.refused("mqtt", code, count, example);
    for (const [how, { count, example }] of this.#adjusted) counts.adjusted("mqtt", how, count, example);
  }
}

function add<Key>(events: Map<Key, Events>, key: Key, count: number, example: string): void {
  if (count === 0) return;
  const known = events.get(key);
  if (known === undefined) events.set(key, { count, example });
  else known.count += count;
}

const LAYOUT_BYTES = 4 * 1024 * 1024;

/** Finds the layout of a row by the names as a message spells them. */
export class Layouts {
  readonly #nodeOf: (name: string) => string;
  readonly #known = new ByteCache<Layout>(LAYOUT_BYTES);
  #last: { readonly names: readonly string[]; readonly layout: Layout } | undefined;

  /** `nodeOf` converts a name to a path node, or throws. */
  constructor(nodeOf: (name: string) => string) {
    this.#nodeOf = nodeOf;
  }

  of(names: readonly string[], values: readonly Scalar[]): Layout {
    const last = this.#last;
    if (
      last?.names.length === names.length &&
      names.every((name, i) => name === last.names[i] && typeOf(values[i] as Scalar) === last.layout.types[i])
    )
      return last.layout;
    const types = values.map(typeOf);
    const key = types.join("") + JSON.stringify(names);
    const layout = this.#known.get(key) ?? this.#create(key, names, types);
    this.#last = { names, layout };
    return layout;
  }

  #create(key: string, names: readonly string[], types: readonly FieldType[]): Layout {
    const nodes = names.map((name) => this.#nodeOf(name));
    // Log entries would store the name without it.
    if (nodes.some((node) => node.startsWith("\uFEFF")))
      throw new RingtideError("PATH_INVALID", "the name of a measurement cannot begin with a byte order mark");
    if (new Set(nodes).size < nodes.length) throw new RingtideError("TABLET_SHAPE", "a measurement is listed twice");
    const layout = layoutFor(nodes, types);
    this.#known.put(key, layout, 2 * key.length + 48 * nodes.length);
    return layout;
  }
}

function typeOf(value: Scalar): FieldType {
  if (typeof value === "number") return DataType.DOUBLE;
  if (typeof value === "string") return DataType.TEXT;
  return typeof value === "boolean" ? DataType.BOOLEAN : DataType.INT64;
}
