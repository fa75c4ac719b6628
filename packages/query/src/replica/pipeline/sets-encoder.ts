/* Writes the messages of ALIGN BY TAGS. Devices and sets stay numbers of the selection, unless a message leaves the node. */

import type { ReadMessage } from "@ringtide/common";
import {
  type ColumnBatch,
  concatColumns,
  emptyColumn,
  hasBytes,
  sliceBatch,
  TagColumn,
  type TaggedRows,
  type TimeVector,
  widthOf,
} from "@ringtide/tsfile";
import type { PartitionTags } from "../../messages.ts";
import type { SetsMessage, SetsOperation } from "../../model.ts";
import { UnencodedSets } from "../../wire/sets.ts";
import { type Members, tagOfMember } from "../members.ts";
import type { ReplicaContext } from "../resolve.ts";
import { rowsAt } from "../row-lists.ts";
import { CopiedRows } from "./copied-rows.ts";
import type { Encoder, Layout, ResultBatch } from "./model.ts";
import { maxMessageBytes } from "./pass.ts";

/** What a row takes in a message besides its values, and a set or a text besides its characters. */
const ROW_BYTES = 12;
const SET_BYTES = 8;
const TEXT_BYTES = 4;
/** What the coordinator needs to keep a name or a tag, besides its characters. */
const KEPT_TEXT_BYTES = 40;
/** The texts that a message only refers to may take this many times its size, once they are repeated in each row. */
const MAX_EXPANSION = 4;
/** The values of fewer sets are rendered faster than their texts are looked up. */
const MANY_SETS = 256;
/** A response that keeps starting again could overflow the 32 bits of a serial number. */
const MAX_SERIAL = 2 ** 30;
const NO_DEVICES = new Uint32Array(0);

/** The rows of a batch that no message has taken. */
interface Remaining extends Pick<ResultBatch, "devices" | "rows"> {
  readonly batch: ColumnBatch;
  run: number;
  runStart: number;
  row: number;
}

/** The content of one message. */
interface Cut {
  readonly sets: string[];
  readonly ends: number[];
  /** The number of each set in the selection. */
  readonly setNumbers: number[];
  readonly bytes: number;
}

export class SetsEncoder implements Encoder {
  readonly #operation: SetsOperation;
  readonly #members: Members;
  readonly #layout: Layout;
  readonly #maxBytes: number;
  readonly #context: ReplicaContext;
  /** False for aggregates. */
  readonly #hasDevices: boolean;
  /** True if the coordinator expects to be on this node. */
  readonly #isLocal: boolean;
  /** Set if the coordinator keeps a copy of the table, so that rows need no names. */
  readonly #copied: CopiedRows | undefined;
  /** Otherwise set if the response names each device only once. */
  readonly #numbers: DeviceNumbers | undefined;
  /** The first set that no message has named. */
  #next = 0;

  constructor(operation: SetsOperation, members: Members, layout: Layout, context: ReplicaContext) {
    this.#operation = operation;
    this.#members = members;
    this.#layout = layout;
    this.#maxBytes = maxMessageBytes(context.budget);
    this.#context = context;
    this.#hasDevices = operation.items[0]?.name === undefined;
    this.#isLocal = context.fragment.compact === undefined;
    const { maxNameBytes } = operation;
    this.#copied = this.#hasDevices ? CopiedRows.of(members, operation, context) : undefined;
    const isNumbered = this.#hasDevices && maxNameBytes !== undefined && this.#copied === undefined;
    this.#numbers = isNumbered ? new DeviceNumbers(members, operation.tags, maxNameBytes) : undefined;
  }

  *encode({ devices, rows, parts, isCopy }: ResultBatch): Generator<ReadMessage> {
    const part = parts.get(this.#layout) as ColumnBatch;
    const batch = isCopy === true ? part : copyOf(part);
    const deviceOfRow = this.#hasDevices ? new Uint32Array(batch.rows) : NO_DEVICES;
    const remaining = { devices, rows, batch, run: 0, runStart: 0, row: 0 };
    if (this.#copied !== undefined) yield* this.#copied.missingPaths(this.#maxBytes);
    while (remaining.run < devices.length) {
      const from = remaining.row;
      this.#numbers?.beginMessage(this.#members.setOf[devices[remaining.run] as number] as number);
      const cut = this.#cut(remaining, deviceOfRow);
      yield this.#messageOf(cut, sliceBatch(batch, from, remaining.row), deviceOfRow.subarray(from, remaining.row));
    }
  }

  finish(): Iterable<ReadMessage> {
    const { sets, setOf } = this.#members;
    if (!this.#operation.keepsEmptySets || this.#next === sets.length) return [];
    const columns = this.#layout.map((type) => emptyColumn(type, 0));
    const batch = { rows: 0, times: { base: 0n, offsets: new Float64Array(0) }, columns };
    return this.encode({ devices: [setOf.length - 1], rows: [0], parts: new Map([[this.#layout, batch]]) });
  }

  /**
   * Advances over the rows of one message, and sets their devices. For a local coordinator it reads no name and no set,
   * because each would miss the processor's caches.
   */
  #cut(remaining: Remaining, deviceOfRow: Uint32Array): Cut {
    const { keepsEmptySets, tags } = this.#operation;
    const { setOf, sets: names, starts } = this.#members;
    const { devices, rows, batch, row: from } = remaining;
    const numbers = this.#numbers;
    const isLocal = this.#isLocal;
    const hasDevices = this.#hasDevices;
    const maxBytes = this.#maxBytes;
    const maxExpandedBytes = MAX_EXPANSION * maxBytes;
    const valueBytes = batch.columns.reduce(
      (sum, { type }) => sum + widthOf(type),
      ROW_BYTES + TEXT_BYTES * tags.length,
    );
    // Unless devices are numbered, each row of an encoded message may bring a name, and has its tags.
    const textsPerRow =
      !hasDevices || isLocal || (numbers ?? this.#copied) !== undefined ? 0 : tags.length === 0 ? 1 : 2;
    const texts = batch.columns.filter(hasBytes).map(({ values }) => values.offsets);
    const sets: string[] = [];
    const ends: number[] = [];
    const setNumbers: number[] = [];
    let { run, runStart, row } = remaining;
    let next = this.#next;
    let bytes = 0;
    let expandedBytes = 0;
    while (run < devices.length && bytes < maxBytes && expandedBytes < maxExpandedBytes) {
      const device = devices[run] as number;
      const ownSet = setOf[device] as number;
      const set = keepsEmptySets && next < ownSet ? next : ownSet;
      if (sets.length === 0 || set >= next) {
        sets.push(names[set] as string);
        setNumbers.push(set);
        bytes += isLocal ? SET_BYTES : SET_BYTES + (names[set] as string).length;
        if (isLocal && (!hasDevices || set !== ownSet)) expandedBytes += this.#maxTextBytes(starts[set] as number);
      }
      next = set + 1;
      if (set === ownSet) {
        const runEnd = runStart + (rows[run] as number);
        if (numbers !== undefined && row < runEnd) bytes += numbers.add(device);
        const textBytes = hasDevices ? this.#maxTextBytes(device) : 0;
        const rowBytes = valueBytes + textsPerRow * textBytes;
        // A set that is named without a row would count as empty, so at least one is taken.
        for (let hasRoom = true; row < runEnd && hasRoom; row++) {
          bytes += texts.length === 0 ? rowBytes : rowBytes + textBytesAt(texts, row);
          expandedBytes += textBytes;
          if (hasDevices) deviceOfRow[row] = device;
          hasRoom = bytes < maxBytes && expandedBytes < maxExpandedBytes;
        }
        if (row === runEnd) {
          run++;
          runStart = runEnd;
        }
      }
      ends[sets.length - 1] = row - from;
    }
    this.#next = next;
    remaining.run = run;
    remaining.runStart = runStart;
    remaining.row = row;
    return { sets, ends, setNumbers, bytes };
  }

  /** About the most that a member's name, its set or its selected tags can take. Tags in a path are shorter than the path. */
  #maxTextBytes(device: number): number {
    const members = this.#members;
    const { table, rows } = members;
    if (!table.hasStoredTags || table.tagsAt(rows[device] as number) === undefined) return table.maxPathLength;
    const set = members.sets[members.setOf[device] as number] as string;
    return (
      (members.names[device] as string).length + set.length + storedTagBytes(members, device, this.#operation.tags)
    );
  }

  #messageOf({ sets, ends, setNumbers, bytes }: Cut, values: ColumnBatch, deviceOfRow: Uint32Array): UnencodedSets {
    const batch = { rows: values.rows, times: values.times as TimeVector, columns: values.columns };
    const message: SetsMessage = {
      kind: "sets",
      sets,
      ends,
      devices: this.#hasDevices ? this.#members.names : [],
      keepsDevices: true,
      deviceOfRow,
      batch: { ...batch, columns: [...batch.columns, ...this.#tagColumns(deviceOfRow)] },
      setTags: this.#setTags(setNumbers),
    };
    const numbered = this.#numbers?.endMessage(deviceOfRow);
    const forOtherNode = (): SetsMessage => {
      if (this.#copied !== undefined) return this.#copied.withRows({ ...message, batch });
      return numbered === undefined ? withOwnDevices(message) : this.#withNumbers({ ...message, batch }, numbered);
    };
    return new UnencodedSets(message, bytes, forOtherNode);
  }

  /** Replaces the numbers of the selection by those of the response. The message must lack its tag columns. */
  #withNumbers(message: SetsMessage, { known, added, deviceOfRow }: NumberedRows): SetsMessage {
    const devices = added.map((device) => message.devices[device] as string);
    const tags = { rows: added.length, times: undefined, columns: this.#tagColumns(new Uint32Array(added)) };
    return { ...message, devices, deviceOfRow, numbering: { known, tags } };
  }

  #tagColumns(devices: Uint32Array): TagColumn[] {
    const { tags } = this.#operation;
    if (tags.length === 0) return [];
    const rows = this.#taggedRows(devices);
    return tags.map((key) => new TagColumn(rows, key));
  }

  #setTags(setNumbers: readonly number[]): PartitionTags | undefined {
    const { keys, isForTagGroups } = this.#operation;
    const { sets, starts } = this.#members;
    if (sets.length < MANY_SETS || isForTagGroups === true) return undefined;
    const devices = new Uint32Array(setNumbers.length);
    for (let at = 0; at < devices.length; at++) devices[at] = starts[setNumbers[at] as number] as number;
    return { rows: this.#taggedRows(devices), keys };
  }

  #taggedRows(devices: Uint32Array): TaggedRows {
    const { table, rows, tableKey } = this.#members;
    return { tags: table, deviceOfRow: rowsAt(rows, devices), cache: this.#context.derived, cacheKey: tableKey };
  }
}

/** Returns a message that is complete by itself: it lists exactly the devices of its rows. */
function withOwnDevices(message: SetsMessage): SetsMessage {
  const places = new Map<number, number>();
  const deviceOfRow = message.deviceOfRow.map((device) => {
    if (!places.has(device)) places.set(device, places.size);
    return places.get(device) as number;
  });
  return { ...message, devices: Array.from(places.keys(), (device) => message.devices[device] as string), deviceOfRow };
}

function storedTagBytes(members: Members, device: number, keys: readonly string[]): number {
  if (members.table.tagsAt(members.rows[device] as number) === undefined) return 0;
  let bytes = 0;
  for (const key of keys) bytes += tagOfMember(members, device, key)?.length ?? 0;
  return bytes;
}

function textBytesAt(texts: readonly Uint32Array[], row: number): number {
  let bytes = 0;
  for (const offsets of texts) bytes += (offsets[row + 1] as number) - (offsets[row] as number);
  return bytes;
}

/** A message outlives the scan's buffers, and must not let its reader change a cache. */
function copyOf({ rows, times, columns }: ColumnBatch): ColumnBatch {
  return {
    rows,
    times: times && { base: times.base, offsets: times.offsets.slice() },
    columns: columns.map((column) => concatColumns([column])),
  };
}

/** The devices of a message, in the numbers of the response. */
interface NumberedRows {
  /** How many devices earlier messages have named. */
  readonly known: number;
  /** The members that get the next numbers. */
  readonly added: readonly number[];
  readonly deviceOfRow: Uint32Array;
}

/** Numbers the members in the order in which a response first has their rows. */
class DeviceNumbers {
  readonly #members: Members;
  readonly #keys: readonly string[];
  readonly #maxBytes: number;
  /** For each member, `#total` after it was last added. It has a number if that is above `#forgotten`. */
  readonly #serials: Uint32Array;
  #total = 0;
  #forgotten = 0;
  /** What the coordinator keeps for the numbered members. */
  #keptBytes = 0;
  #firstSet = -1;
  #added: number[] = [];

  constructor(members: Members, keys: readonly string[], maxBytes: number) {
    this.#members = members;
    this.#keys = keys;
    this.#maxBytes = maxBytes;
    this.#serials = new Uint32Array(members.setOf.length);
  }

  /** Starts again if the names are too many, or are those of earlier sets, which cannot recur. */
  beginMessage(firstSet: number): void {
    if (firstSet !== this.#firstSet || this.#keptBytes > this.#maxBytes) {
      this.#forgotten = this.#total;
      this.#keptBytes = 0;
    }
    if (this.#forgotten === this.#total && this.#total > MAX_SERIAL) {
      this.#serials.fill(0);
      this.#total = 0;
      this.#forgotten = 0;
    }
    this.#firstSet = firstSet;
    this.#added = [];
  }

  /** Returns about the bytes that a member adds to the message: its name and tags, unless it has a number. */
  add(device: number): number {
    if ((this.#serials[device] as number) > this.#forgotten) return 0;
    this.#serials[device] = ++this.#total;
    this.#added.push(device);
    const { length } = this.#members.names[device] as string;
    const keys = this.#keys;
    const storedBytes = storedTagBytes(this.#members, device, keys);
    // Most tags in a path are short, and none is longer than the path.
    this.#keptBytes += length + storedBytes + KEPT_TEXT_BYTES * (1 + keys.length);
    return (keys.length === 0 ? length : 2 * length) + storedBytes + TEXT_BYTES;
  }

  endMessage(members: Uint32Array): NumberedRows {
    const serials = this.#serials;
    const first = this.#forgotten + 1;
    const deviceOfRow = new Uint32Array(members.length);
    for (let row = 0; row < members.length; row++)
      deviceOfRow[row] = (serials[members[row] as number] as number) - first;
    return { known: this.#total - this.#forgotten - this.#added.length, added: this.#added, deviceOfRow };
  }
}
