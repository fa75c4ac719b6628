import { concatBytes, murmur3, type Precision } from "@ringtide/common";
import type { Protocol, ProtocolCounts } from "@ringtide/session";
import { MAX_BLOCK_COLUMNS } from "@ringtide/tsfile";
import type { Reason, Refusal } from "../rows/device-values.ts";
import { type FieldType, layoutFor, type ParsedRows } from "../rows/parsed-rows.ts";
import * as syntax from "./bytes.ts";
import type { ExportFile } from "./export-file.ts";
import { internalized, type Name, type NameCache, type Shape } from "./name-cache.ts";
import { deviceOf, malformed, measurementOf } from "./paths.ts";
import { TimeReader, type TimeUnit } from "./times.ts";
import { BAD, INCOMPLETE, TOO_LARGE, ValueReader } from "./values.ts";

const { BACKSLASH, COMMA, EQUALS, HASH, LF, MINUS, QUOTE, SPACE } = syntax;
const { closingQuote, endsValue, skipBlanks, strictText, textOf } = syntax;

export const MAX_LINE_BYTES = 1024 * 1024;
const MAX_FIELDS = MAX_BLOCK_COLUMNS;
/** The part of a bad line that its refusal quotes. */
const SHOWN_BYTES = 120;
/** Longer than any line that names a valid database. */
const MAX_HEADER_BYTES = 8192;
const NO_BYTES: Uint8Array = new Uint8Array(0);
const NO_VIEW: DataView = new DataView(NO_BYTES.buffer);

/** The types of the current line's values. Parsers share this, because they never pause within a line. */
const types = new Uint8Array(MAX_FIELDS);

export interface LineRefusal extends Refusal {
  /** The start of the line, if it could not be parsed. */
  readonly text?: string;
}

type LineReason = Reason & Pick<Refusal, "points">;

export interface ParserOptions {
  /** The path of the database, such as `root.telegraf`. */
  readonly database: string;
  /** If set, the comments of an exported file can change the database. */
  readonly file?: ExportFile;
  /** The salt of the cluster's slot strategy. All parsers of one cache must have the same. */
  readonly salt: number;
  readonly unit: TimeUnit;
  /** True if the sender has named no unit. A timestamp that is recent in another unit is then refused. */
  readonly isUnitAssumed?: boolean | undefined;
  readonly precision: Precision;
  /** The cluster's time, for lines without a timestamp. A function may return undefined to skip a line. */
  readonly now: bigint | ((device: string) => bigint | undefined);
  /** Returns the time to store for a timestamp, or undefined to skip its line. */
  readonly replaceTime?:
    | ((device: string, time: number | bigint, isSeconds: boolean) => number | bigint | undefined)
    | undefined;
  readonly refuse: (refusal: LineRefusal) => void;
  /** Parsing stops before a line if this returns true. */
  readonly isFull?: (() => boolean) | undefined;
  /** Gets a record for each row whose line has a timestamp, in the form that `RecentLines` takes. */
  readonly timed?: number[] | undefined;
}

/** Parses the lines of one body or message into batches. A bad line is refused, and has no effect on the others. */
export class LineParser {
  /** The number of the next line. Line breaks in strings count, as in an editor. */
  line = 1;
  readonly #cache: NameCache;
  readonly #options: ParserOptions;
  #database: string;
  #seed: number;
  readonly #times: TimeReader;
  readonly #values = new ValueReader();
  readonly #now: (device: string) => bigint | undefined;
  #origin: number | undefined;
  readonly #truncated = { count: 0, example: "" };
  readonly #skipped = { count: 0, example: "" };
  readonly #renamed = { count: 0, example: "" };
  readonly #in1970 = { count: 0, example: "" };
  readonly #adjustments = [
    ["timeTruncated", this.#truncated],
    ["valueSkipped", this.#skipped],
    ["fieldRenamed", this.#renamed],
    ["timeIn1970", this.#in1970],
  ] as const;
  #bytes = NO_BYTES;
  #view = NO_VIEW;
  #end = 0;
  #isLast = false;
  /** Why the current line is BAD. */
  #reason: LineReason = malformed("");
  /** What `#scanName` or `#fields` has found. */
  #found: Name | undefined;
  #fieldCount = 0;

  constructor(cache: NameCache, options: ParserOptions) {
    this.#cache = cache;
    this.#options = options;
    this.#database = internalized(options.database);
    this.#seed = murmur3(options.database, 0) | 0;
    this.#times = new TimeReader(options.unit, options.precision);
    const now = typeof options.now === "bigint" ? this.#times.rounded(options.now) : options.now;
    this.#now = typeof now === "bigint" ? () => now : now;
  }

  /** Begins another message. `origin` replaces the line number as the origin of its rows and refusals. */
  restart(origin: number): void {
    this.line = 1;
    this.#origin = origin;
  }

  /** Parses a whole message, or the end of a body. Returns the number of parsed bytes. */
  parseAll(batch: ParsedRows, bytes: Uint8Array): number {
    this.#isLast = true;
    const lines = bytes.at(-1) === LF ? bytes : concatBytes([bytes, Uint8Array.of(LF)]);
    return Math.min(bytes.length, this.parse(batch, lines));
  }

  /** Parses the complete lines, and returns the number of bytes that they take. Pass the rest again with more input. */
  parse(batch: ParsedRows, bytes: Uint8Array): number {
    // Every scan stops at a line feed, so it needs no other check of its position.
    const end = bytes.lastIndexOf(LF) + 1;
    if (end === 0) return 0;
    // The loops are faster if they never see a subclass, such as Buffer.
    this.#bytes = new Uint8Array(bytes.buffer, bytes.byteOffset, end);
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, end);
    this.#end = end;
    let at = this.line === 1 && bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? 3 : 0;
    const { isFull } = this.#options;
    while (at < end && isFull?.() !== true) {
      this.#values.sawLineBreak = false;
      let next = this.#parseLine(batch, at);
      if (next < 0) {
        batch.dropRow();
        next = next === INCOMPLETE && !this.#isLast ? next : this.#refuseLine(at, next);
        if (next === INCOMPLETE) break;
      }
      this.line += this.#values.sawLineBreak ? lineFeedsIn(bytes, at, next) : 1;
      at = next;
    }
    this.#bytes = NO_BYTES;
    this.#view = NO_VIEW;
    return at;
  }

  /** Counts what the lines so far have lost without being refused. */
  countAdjustments(counts: Pick<ProtocolCounts, "adjusted">, protocol: Protocol): void {
    for (const [how, events] of this.#adjustments) {
      if (events.count > 0) counts.adjusted(protocol, how, events.count, events.example);
      events.count = 0;
    }
  }

  /** Returns the position of the next line, BAD or INCOMPLETE. */
  #parseLine(batch: ParsedRows, from: number): number {
    const bytes = this.#bytes;
    const start = skipBlanks(bytes, from);
    if (bytes[start] === LF) return start + 1;
    if (bytes[start] === HASH || this.#options.file?.isInHeader === true) {
      const end = bytes.indexOf(LF, start);
      if (this.#hasNoPoints(start, end)) return end + 1;
    }
    const afterKey = this.#seriesKey(start);
    if (afterKey < 0) return afterKey;
    const key = this.#cache.lastKey as Name;
    const afterFields = this.#fields(batch, key, skipBlanks(bytes, afterKey));
    if (afterFields < 0) return afterFields;
    const timeStart = skipBlanks(bytes, afterFields);
    const digits = bytes[timeStart] === MINUS ? timeStart + 1 : timeStart;
    const timeEnd = this.#times.scan(bytes, digits);
    const lineEnd = skipBlanks(bytes, timeEnd);
    if (bytes[lineEnd] !== LF || (timeEnd === digits && digits > timeStart))
      return this.#fail(malformed("bad timestamp: expected an integer after the fields, and nothing after it"));
    if (lineEnd - from > MAX_LINE_BYTES) return this.#fail(LINE_TOO_LONG);
    const hasTime = timeEnd > timeStart;
    const time = hasTime ? this.#times.read(bytes, timeStart, timeEnd) : this.#now(key.text);
    if (time === undefined && hasTime)
      return this.#fail({ ...timeOutOfRange(this.#options.unit), points: this.#fieldCount });
    const { replaceTime, isUnitAssumed } = this.#options;
    const likely = hasTime ? this.#likelyUnit() : undefined;
    if (likely !== undefined && isUnitAssumed === true)
      return this.#fail({ ...unitMissing(likely), points: this.#fieldCount });
    const stored =
      hasTime && time !== undefined && replaceTime !== undefined
        ? replaceTime(key.text, time, this.#times.wasSeconds)
        : time;
    if (stored === undefined) batch.dropRow();
    else {
      const isKept = this.#endRow(batch, key, stored);
      if (hasTime && isKept)
        this.#options.timed?.push(batch.rows - 1, key.slotHash, key.checkHash, Number(stored), this.#times.restNanos);
      if (hasTime) this.#checkTime(key, stored, likely, timeStart, timeEnd);
    }
    return lineEnd + 1;
  }

  #likelyUnit(): TimeUnit | undefined {
    const { now } = this.#options;
    return typeof now === "bigint" ? this.#times.likelyUnit(now) : undefined;
  }

  /** Counts a timestamp that was truncated, or that probably has another unit than the request says. */
  #checkTime(key: Name, time: number | bigint, likely: TimeUnit | undefined, from: number, to: number): void {
    const { unit, precision } = this.#options;
    const { restNanos } = this.#times;
    if (restNanos !== 0 && this.#truncated.count++ === 0)
      this.#truncated.example = `${key.text}: time ${textOf(this.#bytes, from, to)} is stored as ${time} ${precision}`;
    if (likely !== undefined && this.#in1970.count++ === 0)
      this.#in1970.example = `time ${textOf(this.#bytes, from, to)} was read as ${unit}, but probably needs precision=${likely}: ${key.text}`;
  }

  /** True for a comment, and for a statement in the header of an exported file. */
  #hasNoPoints(from: number, to: number): boolean {
    const { file } = this.#options;
    if (file === undefined || to - from > MAX_HEADER_BYTES) return this.#bytes[from] === HASH;
    const isTaken = file.takes(textOf(this.#bytes, from, to).trimEnd(), this.line);
    if (file.path !== this.#database) {
      this.#database = internalized(file.path);
      this.#seed = murmur3(file.path, 0) | 0;
    }
    return isTaken;
  }

  /** Leaves the key in the cache's `lastKey`. */
  #seriesKey(at: number): number {
    const cache = this.#cache;
    cache.trim();
    const database = this.#database;
    const last = cache.lastKey;
    const expected = last?.next;
    if (expected?.scope === database && expected.isAt(this.#view, at, this.#end)) {
      cache.lastKey = expected;
      return at + expected.length;
    }
    const next = this.#scanName(database, at);
    if (next < 0) return next;
    if (last !== undefined) last.next = this.#found;
    cache.lastKey = this.#found;
    return next;
  }

  /** Adds the values of a line, and leaves its last field in `#found`. */
  #fields(batch: ParsedRows, key: Name, from: number): number {
    const bytes = this.#bytes;
    const view = this.#view;
    const end = this.#end;
    const values = this.#values;
    let field: Name | undefined;
    let at = from;
    for (let count = 0; count < MAX_FIELDS; at++) {
      const expected: Name | undefined = field === undefined ? key.firstField : field.next;
      if (expected?.isAt(view, at, end) === true) {
        at += expected.length;
        field = expected;
      } else {
        at = this.#scanName(field, at);
        if (at < 0) return at;
        if (field === undefined) key.firstField = this.#found;
        else field.next = this.#found;
        field = this.#found as Name;
      }
      at = values.read(batch, bytes, at, end);
      if (at < 0) return at === BAD ? this.#fail(malformed(`field ${shown(field.text)}: ${values.problem}`)) : at;
      types[count++] = values.type;
      if (bytes[at] === COMMA) continue;
      this.#found = field;
      this.#fieldCount = count;
      return at;
    }
    return this.#fail({ code: "TABLET_SHAPE", message: `the line has more than ${MAX_FIELDS} fields: split it` });
  }

  /** Reads a series key if `scope` is a database, and otherwise a field key. Returns the position after its delimiter. */
  #scanName(scope: Name["scope"], from: number): number {
    const bytes = this.#bytes;
    const isKey = typeof scope === "string";
    let hash = isKey ? this.#seed : (scope?.hash ?? 0);
    let to = from;
    if (isKey) {
      // Takes four bytes at a time, until a word has a byte up to a space, as all delimiters of a series key are.
      const view = this.#view;
      for (const last = this.#end - 4; to <= last; to += 4) {
        const word = view.getInt32(to, true);
        if (((word - 0x21212121) & ~word & 0x80808080) !== 0) break;
        hash = Math.imul(((hash << 13) | (hash >>> 19)) ^ word, 0x9e3779b1);
      }
      // The loop below must see the backslashes before a delimiter.
      while (to > from && bytes[to - 1] === BACKSLASH) to--;
    }
    for (let before = 0, isEscaped = false; ; to++) {
      const byte = bytes[to] as number;
      if (byte === LF) {
        if (!isEscaped) break;
        if (to + 1 === this.#end) return INCOMPLETE;
        this.#values.sawLineBreak = true;
      } else if (before !== BACKSLASH && (byte === SPACE || (!isKey && (byte === EQUALS || byte === COMMA)))) break;
      isEscaped = byte === BACKSLASH && !isEscaped;
      before = byte;
      hash = Math.imul(hash ^ byte, 0x01000193);
    }
    if (bytes[to] !== (isKey ? SPACE : EQUALS)) return this.#fail(isKey || scope === undefined ? NO_FIELDS : NO_FIELD);
    if (to === from) return this.#fail(malformed("missing field key"));
    const known = this.#cache.candidate(scope, hash);
    if (known?.isAt(this.#view, from, this.#end) === true) {
      this.#found = known;
      return from + known.length;
    }
    return this.#addName(scope, hash, from, to);
  }

  /** Converts a name that is not in the cache. `to` is the position of its delimiter. */
  #addName(scope: Name["scope"], hash: number, from: number, to: number): number {
    const bytes = this.#bytes;
    const isKey = typeof scope === "string";
    if (to - from > MAX_LINE_BYTES) return this.#fail(LINE_TOO_LONG);
    const text = strictText(bytes, from, to);
    if (text === undefined) return this.#fail(malformed("a name is not valid UTF-8"));
    const path = isKey ? deviceOf(scope, text) : measurementOf(text);
    if (typeof path !== "string") return this.#fail(path);
    const name = this.#cache.add(scope, hash, bytes.subarray(from, to + 1), path);
    if (isKey) {
      name.slotHash = murmur3(path, this.#options.salt) | 0;
      name.checkHash = murmur3(path, ~this.#options.salt) | 0;
    }
    this.#found = name;
    return to + 1;
  }

  /** Returns false if no value of the line is left. */
  #endRow(batch: ParsedRows, key: Name, time: number | bigint): boolean {
    const device = key.text;
    const last = this.#found as Name;
    const count = this.#fieldCount;
    let shape = last.shape;
    if (shape === undefined || !hasCurrentTypes(shape)) {
      if (last.shape === undefined) this.#cache.count(last.page, 256 + 24 * count);
      shape = shapeOf(last.fieldsOfLine(), types.slice(0, count));
      last.shape = shape;
    }
    if (shape.kept !== undefined) this.#leaveOut(batch, device, shape.kept);
    if (shape.timeName !== undefined && this.#renamed.count++ === 0)
      this.#renamed.example = `the field time is stored as ${device}.${shape.timeName}`;
    if (shape.layout === undefined) batch.dropRow();
    else batch.endRow(device, shape.layout, time, this.#origin ?? this.line, key);
    return shape.layout !== undefined;
  }

  /** Removes the values that are not kept, and reports each. */
  #leaveOut(batch: ParsedRows, device: string, kept: readonly number[]): void {
    const origin = this.#origin ?? this.line;
    const { refuse } = this.#options;
    const names = (this.#found as Name).fieldsOfLine();
    const isKept = new Set(kept);
    for (const [i, name] of names.entries()) {
      if (isKept.has(i)) continue;
      const path = `${device}.${shown(name)}`;
      if (types[i] === TOO_LARGE)
        refuse({ origin, code: "VALUE_OUT_OF_RANGE", message: `${path}: the unsigned integer is too large for INT64` });
      else if (this.#skipped.count++ === 0) this.#skipped.example = `${path}: a line has this field twice`;
    }
    batch.keepValues(kept);
  }

  #fail(reason: LineReason): number {
    this.#reason = reason;
    return BAD;
  }

  /** Refuses the line at `from`, and returns the position of the next one or INCOMPLETE. */
  #refuseLine(from: number, result: number): number {
    const bytes = this.#bytes;
    const next = this.#afterBadLine(from);
    if (next === INCOMPLETE) return next;
    const origin = this.#origin ?? this.line;
    const { refuse } = this.#options;
    const { code, message, points }: LineReason =
      next - from > MAX_LINE_BYTES + 1 ? LINE_TOO_LONG : result === BAD ? this.#reason : UNFINISHED;
    const isCut = next - 1 - from > SHOWN_BYTES;
    const text = textOf(bytes, from, isCut ? from + SHOWN_BYTES : next - 1).trim();
    refuse({ origin, code, message, text: isCut ? `${text}...` : text, ...(points !== undefined && { points }) });
    this.#values.sawLineBreak = true;
    return next;
  }

  /**
   * Skips whole strings, so that their content is not taken for lines. A string that is not closed properly ends with
   * its line, so that it does not take the following lines with it.
   */
  #afterBadLine(from: number): number {
    const bytes = this.#bytes;
    const end = this.#end;
    let isInFields = false;
    for (let at = skipBlanks(bytes, from); at < end; at++) {
      const byte = bytes[at];
      if (byte === LF) return at + 1;
      if (byte === BACKSLASH) at++;
      else if (byte === SPACE) isInFields = true;
      else if (isInFields && byte === EQUALS && bytes[at + 1] === QUOTE) {
        const close = closingQuote(bytes, at + 2, end);
        if (close < 0 && !this.#isLast) return INCOMPLETE;
        if (close >= 0 && endsValue(bytes, close + 1)) at = close;
      }
    }
    return this.#isLast ? end : INCOMPLETE;
  }
}

const NO_FIELDS = malformed("missing fields: expected measurement,tag=value field=value timestamp");
const NO_FIELD = malformed("invalid field format: expected key=value after a comma");
const UNFINISHED = malformed("unbalanced quotes, or a backslash at the end");
const LINE_TOO_LONG: Reason = { code: "TABLET_TOO_LARGE", message: "the line is longer than 1 MiB" };

function hasCurrentTypes({ types: own }: Shape): boolean {
  for (let i = own.length - 1; i >= 0; i--) if (own[i] !== types[i]) return false;
  return true;
}

function timeOutOfRange(unit: TimeUnit): Reason {
  const message = `time outside range: with precision ${unit}, it is not within the years 1677 to 2262`;
  return { code: "TIME_OUT_OF_RANGE", message };
}

function unitMissing(likely: TimeUnit): Reason {
  const message = `as nanoseconds, the time is in January 1970: add precision=${likely} to the URL, or precision=ns if that is right`;
  return { code: "TIME_OUT_OF_RANGE", message };
}

function shown(name: string): string {
  return name.length > SHOWN_BYTES ? `${name.slice(0, SHOWN_BYTES).toWellFormed()}...` : name;
}

function lineFeedsIn(bytes: Uint8Array, from: number, to: number): number {
  let count = 0;
  for (let at = from; at < to; at++) if (bytes[at] === LF) count++;
  return count;
}

/** As in InfluxDB, the last of two fields with one name wins. */
function shapeOf(names: readonly string[], given: Uint8Array): Shape {
  const lastPlaces = new Map(names.map((name, i) => [name, i]));
  const kept = names.flatMap((name, i) => (lastPlaces.get(name) === i && given[i] !== TOO_LARGE ? i : []));
  // A result in InfluxQL cannot have a second column called time.
  let timeName = "time_";
  while (lastPlaces.has(timeName)) timeName += "_";
  const measurements = kept.map((i) => (names[i] === "time" ? timeName : (names[i] as string)));
  const keptTypes = kept.map((i) => given[i] as FieldType);
  const layout = kept.length === 0 ? undefined : layoutFor(measurements, keptTypes);
  return {
    types: given,
    layout,
    kept: kept.length === names.length ? undefined : kept,
    timeName: measurements.includes(timeName) ? timeName : undefined,
  };
}
