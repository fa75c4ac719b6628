import { asRingtideError, ByteCache, type ErrorCode, RingtideError } from "@ringtide/common";
import type { Adjustment, ProtocolCounts } from "@ringtide/session";
import { DataType, type SeriesType, type Value } from "@ringtide/tsfile";
import type { Reason } from "../rows/device-values.ts";
import { EventCounts } from "../rows/event-counts.ts";
import { type FieldType, type Layout, layoutFor, type Messages, ParsedRows } from "../rows/parsed-rows.ts";
import type { Message, Receipt } from "./message.ts";
import type { SparkplugTopic } from "./sparkplug/topic.ts";
import type { TopicState } from "./topics.ts";
import { type Scalar, valueOfType } from "./values.ts";

/** A message that is being converted to rows. */
export interface Reading extends Message {
  readonly state: TopicState;
  /** Numbers the messages of a node. */
  readonly serial: number;
  readonly nowMs: number;
  readonly into: Gathering;
  /** The `pathBytes` of the earlier messages. */
  readonly earlierPathBytes: number;
  /** True if text that spells a number or boolean stands for one. */
  guessesTypes: boolean;
  /** True once a row has had a time without an offset. */
  hasLocalTime: boolean;
  readonly isInLongArray: boolean;
  /** The keys read so far at all depths, and the values in long arrays. */
  names: number;
  elements: number;
  badElements: number;
  /** How many earlier rows were searched for repeats. */
  comparisons: number;
  /** The checksum of the payload, once it was needed. */
  checksum: number | undefined;
}

/** A Sparkplug message, which is read just before its write, because it may need a birth from the cluster. */
export interface SparkplugMessage {
  readonly topic: SparkplugTopic;
  /** Its payload is empty if the message was rejected unread. */
  readonly reading: Reading;
  readonly receipt: Receipt;
  /** The arrival times that it has been given. */
  readonly times: bigint[];
}

/** The rows of a message whose `last_seen` may be that of an earlier message, which this node has not seen, or that follows one. */
export interface StaleRows {
  readonly reading: Reading;
  readonly path: string;
  readonly placement: Placement;
  readonly fromRow: number;
  readonly toRow: number;
}

/** The time of such a message. It is provisional until `stored` is set. */
export interface Placement {
  readonly stated: bigint;
  readonly checksum: number;
  /** False if only the time of the previous message is in doubt. */
  readonly isLate: boolean;
  /** The previous message of the path, if its time was provisional when this one arrived. */
  previous: Placement | undefined;
  time: bigint;
  stored: readonly StoredRow[] | undefined;
}

export interface StoredRow {
  readonly time: bigint;
  readonly values: ReadonlyMap<string | undefined, unknown>;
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

/** The rows of a reading that may be discarded, and what happens only if it is kept, such as counting its rejections. */
export interface Draft {
  readonly fromRow: number;
  readonly toRow: number;
  readonly effects: (() => void)[];
}

/** Two readings of a text. The first applies if its series is TEXT. */
export interface TextChoice {
  readonly device: string;
  readonly measurement: string;
  readonly asText: Draft;
  readonly otherwise: Draft;
  /** Set if the other reading is line protocol or pairs. A full line has tags or a timestamp. */
  readonly line?: { readonly state: TopicState; readonly isFull: boolean } | undefined;
}

/** An estimate of the memory of a choice, without its rows. */
const CHOICE_BYTES = 384;

/** Messages that are written together: their rows, and what was rejected or adjusted while they were read. */
export class Gathering implements Messages {
  batch: ParsedRows = new ParsedRows(this);
  /** The batch can be written only once these are settled. */
  readonly choices: TextChoice[] = [];
  /** These must be settled before the choices. */
  readonly stale: StaleRows[] = [];
  /** The messages that have no rows here. */
  readonly sparkplug: SparkplugMessage[] = [];
  /** By row: the drafts of placeholders, which are stored only if their series turns out to be TEXT. */
  readonly undecided: Map<number, Draft> = new Map();
  /** A row's origin is the position of its message here. */
  readonly receipts: Receipt[] = [];
  payloadBytes = 0;
  /** The size of the long device paths that were composed from keys. Each repeats its topic and the keys above it. */
  pathBytes = 0;
  /** The cluster's time when the first payload was read. */
  nowMs: number | undefined;
  refusals = new EventCounts<ErrorCode>();
  adjustments = new EventCounts<Adjustment>();
  /** The text of each cell that was parsed from text, so that a TEXT series gets 1.10 rather than 1.1. */
  #spellings = new Map<number, string>();
  /** The effects of the draft that is being read. */
  #effects: (() => void)[] | undefined;

  /** The position of the message that is being read. */
  get origin(): number {
    return this.receipts.length - 1;
  }

  get sizeBytes(): number {
    return Math.max(this.batch.sizeBytes + this.pathBytes + CHOICE_BYTES * this.choices.length, this.payloadBytes);
  }

  /** `given` has the values as they were sent, some of them as text. */
  addRow(
    device: string,
    layout: Layout,
    values: readonly Scalar[],
    time: number | bigint,
    given: readonly Scalar[],
    origin: number = this.origin,
  ): void {
    const { batch } = this;
    for (let i = 0; i < values.length; i++) {
      const value = values[i] as Scalar;
      if (typeof value === "number") batch.addDouble(value);
      else if (typeof value === "string") batch.addText(value);
      else if (typeof value === "boolean") batch.addBoolean(value);
      else batch.addInteger(value);
    }
    batch.endRow(device, layout, time, origin);
    if (given === values) return;
    const start = batch.starts[batch.rows - 1] as number;
    for (let i = 0; i < values.length; i++)
      if (given[i] !== values[i]) this.#spellings.set(start + i, String(given[i]));
  }

  /** Rejects the message that is being read, or a part of it. */
  refuse({ code, message }: Reason): void {
    const receipt = this.receipts.at(-1) as Receipt;
    this.ifKept(() => {
      receipt.refusal ??= { code, message };
      this.refusals.add(code, 1, message, receipt.topic);
    });
  }

  /** `settings` are those of a rule that would avoid the adjustment. */
  adjusted(
    how: Adjustment,
    count: number,
    example: string,
    settings?: readonly string[],
    origin: number = this.origin,
  ): void {
    if (count === 0) return;
    const topic = this.topicOf(origin);
    this.ifKept(() => this.adjustments.add(how, count, example, topic, settings));
  }

  /** Runs the effect at once, or within a draft when that is kept. */
  ifKept(effect: () => void): void {
    if (this.#effects === undefined) effect();
    else this.#effects.push(effect);
  }

  /** Adds rows that `settle` may remove. An error in `read` rejects the message only if the draft is kept. */
  draft(reading: Reading, read: () => void): Draft {
    const fromRow = this.batch.rows;
    const outer = this.#effects;
    const effects: (() => void)[] = [];
    this.#effects = effects;
    try {
      read();
    } catch (thrown) {
      this.batch.dropRow();
      refuse(reading, asRingtideError(thrown));
    }
    this.#effects = outer;
    return { fromRow, toRow: this.batch.rows, effects };
  }

  /** Ends all choices, and replaces the batch with one that lacks the discarded rows. */
  settle(kept: readonly Draft[], discarded: readonly Draft[]): void {
    this.choices.length = 0;
    this.undecided.clear();
    for (const { effects } of kept) for (const effect of effects) effect();
    const { batch } = this;
    const spellings = this.#spellings;
    const isDiscarded = new Uint8Array(batch.rows);
    for (const { fromRow, toRow } of discarded) isDiscarded.fill(1, fromRow, toRow);
    if (!isDiscarded.includes(1)) return;
    this.batch = new ParsedRows(this);
    this.#spellings = new Map();
    for (const [row, layout] of batch.layouts.entries()) {
      if (isDiscarded[row] === 1) continue;
      const start = batch.starts[row] as number;
      const values = layout.types.map((_, i) => batch.valueAt(start + i) as Scalar);
      const given = values.map((value, i) => spellings.get(start + i) ?? value);
      this.addRow(batch.devices[row] as string, layout, values, batch.timeOf(row), given, batch.origins[row]);
    }
  }

  topicOf(origin: number): string {
    return (this.receipts[origin] as Receipt).topic;
  }

  reinterpreted(cell: number, type: SeriesType): Value | undefined {
    return valueOfType(this.#spellings.get(cell) ?? String(this.batch.valueAt(cell)), type);
  }

  /** Reports the counts since the last call, once for each reason. */
  report(counts: ProtocolCounts): void {
    this.refusals.report((...events) => counts.refused("mqtt", ...events, "unreadable"));
    this.adjustments.report((...events) => counts.adjusted("mqtt", ...events));
    this.refusals = new EventCounts();
    this.adjustments = new EventCounts();
  }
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

  /** The layout of one text, or undefined if no series can have that name. */
  ofText(name: string): Layout | undefined {
    try {
      return this.of([name], [""]);
    } catch (error) {
      if (error instanceof RingtideError) return undefined;
      throw error;
    }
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
