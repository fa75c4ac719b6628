import { asRingtideError, counted, type Precision, RingtideError, TICKS_PER_MS } from "@ringtide/common";
import { decodePayload, type Payload, type Uint64 } from "@ringtide/proto/sparkplug";
import { Layouts, type Reading, refuse } from "../gathering.ts";
import { AVAILABLE_SUFFIX, nodeOf } from "../members.ts";
import type { Payloads } from "../payloads.ts";
import { FEBRUARY_2000_MS, isPlausibleNumber } from "../times.ts";
import { Definitions, definitionsIn } from "./births.ts";
import { type EdgeNode, seqAfter, seqOf } from "./edge-node.ts";
import { MetricRows, type Units } from "./metrics.ts";
import type { Birth, Context, Mark, Source } from "./source.ts";
import { devicePathOf, OWN, type SparkplugTopic } from "./topic.ts";

/** Eclipse Tahu's mark of a payload whose body is another, compressed one. The specification has no compression. */
const COMPRESSED = "SPBV1.0_COMPRESSED";

/** A message that is being applied to its edge node. */
interface Step {
  readonly reading: Reading;
  readonly edge: EdgeNode;
  readonly deviceId: string;
  readonly payload: Payload;
  /** The time of the message, or else its arrival. */
  readonly ms: number;
  readonly mark: Mark;
  readonly units: Units;
}

/** Applies births, data and deaths to their edge node, and converts them to rows. */
export class SparkplugMessages {
  readonly #layouts = new Layouts(nodeOf);
  readonly #payloads: Pick<Payloads, "arrivals" | "collisions">;
  readonly #ticksPerMs: bigint;

  constructor(payloads: Pick<Payloads, "arrivals" | "collisions">, precision: Precision) {
    this.#payloads = payloads;
    this.#ticksPerMs = TICKS_PER_MS[precision];
  }

  /** Adds the rows of a message, or rejects it. Returns true if it had values that lack a definition. */
  read(reading: Reading, { kind, deviceId }: SparkplugTopic, edge: EdgeNode, units: Units): boolean {
    const { into } = reading;
    const mark: Mark = ({ path }, ms, isAvailable) => {
      const values = [isAvailable];
      into.addRow(path, this.#layouts.of([AVAILABLE_SUFFIX], values), values, this.#ticksOf(ms), values);
      edge.hasChangedState = true;
    };
    // Reading the birth removes it again.
    if (kind === "BIRTH" && !reading.isResent && edge.sources.has(deviceId)) edge.unreadBirths.add(deviceId);
    if (reading.payload.length === 0) return false;
    try {
      const payload = checked(decodePayload(reading.payload));
      const ms = plausibleMs(payload.timestamp, reading) ?? reading.nowMs;
      const step = { reading, edge, deviceId, payload, ms, mark, units };
      if (kind === "BIRTH") return this.#readBirth(step);
      if (kind === "DATA") return this.#readData(step);
      if (deviceId === OWN) readNodeDeath(step);
      else readDeviceDeath(step);
    } catch (thrown) {
      into.batch.dropRow();
      refuse(reading, asRingtideError(thrown));
    }
    return false;
  }

  #readBirth(step: Step): boolean {
    const { reading, edge, deviceId, payload, ms, mark } = step;
    const list = definitionsIn(payload.metrics);
    const source = edge.admit(deviceId);
    const before = source.birth;
    const bdSeq = deviceId === OWN ? bdSeqOf(payload) : undefined;
    const hasTime = plausibleMs(payload.timestamp, reading) !== undefined;
    // A birth that is merely older may come from a clock that was set back.
    const isOld = before !== undefined && (hasTime ? reading.isResent && ms < before.bornMs : reading.isRetained);
    // A device may answer the rebirth of its edge node with the same payload as before.
    const mayRepeat = reading.isResent || !source.isReplaced;
    const isRepeat = isOld || (mayRepeat && source.isRepeatedBy(ms, bdSeq, list));
    const definitions = new Definitions(list, 0);
    if (!isRepeat) edge.reserve(definitions.sizeBytes - (before?.current.sizeBytes ?? 0));
    edge.unreadBirths.delete(deviceId);
    if (deviceId !== OWN) follow(step);
    else if (!reading.isRetained) edge.lastSeq = seqOf(payload.seq);
    if (isRepeat) {
      edge.run++;
      return this.#addMetrics(step, source, { definitions });
    }
    if (deviceId === OWN) {
      endDeviceBirths(step, before, bdSeq);
      edge.heardMs = ms;
    }
    source.beBorn(ms, bdSeq, list, mark);
    // The next birth of its edge node has overtaken it.
    const own = edge.sources.get(OWN);
    if (own?.birth !== undefined && own.run !== edge.run && ms < own.birth.bornMs)
      source.endBirth(own.birth.bornMs - 1);
    // A bridge's replay may overtake older data.
    source.run = reading.isRetained ? undefined : edge.run;
    edge.changedBirths.add(deviceId);
    return this.#addMetrics(step, source, { definitions: source.birth?.current });
  }

  #readData(step: Step): boolean {
    const { reading, edge, deviceId, payload, ms, mark } = step;
    follow(step);
    const source = edge.admit(deviceId);
    const context = source.contextAt(ms, edge.run);
    if (!reading.isRetained && payload.metrics.some(({ isHistorical }) => isHistorical !== true)) {
      source.noteData(ms, edge.run, mark);
      if (deviceId !== OWN) edge.admit(OWN).noteData(ms, edge.run, mark);
    }
    return this.#addMetrics(step, source, context);
  }

  #addMetrics({ reading, edge, payload, units }: Step, source: Source, context: Context): boolean {
    const { into } = reading;
    const { arrivals, collisions } = this.#payloads;
    let arrival: { readonly time: bigint | undefined } | undefined;
    const timeOf = (timestamp: Uint64 | null): number | bigint | undefined => {
      const stated = timestamp ?? payload.timestamp;
      const own = plausibleMs(stated, reading);
      if (own === undefined && stated !== null)
        into.adjusted("timeReplaced", 1, `${source.path}: the timestamp ${stated} is not plausible as milliseconds`);
      const ms = own ?? plausibleMs(payload.timestamp, reading);
      if (ms !== undefined) return this.#ticksOf(ms);
      arrival ??= { time: arrivals.next(source.path, reading) };
      return arrival.time;
    };
    const fromRow = into.batch.rows;
    const rows = new MetricRows({ reading, edge, source, context, layouts: this.#layouts, units, timeOf });
    rows.addAll(payload.metrics);
    collisions.count(fromRow, reading);
    if (payload.body?.length) into.adjusted("valueSkipped", 1, `${source.path}: the body of a payload is not stored`);
    if (rows.unknown === 0) return false;
    const why = context.doubt ?? "its birth does not define it, or defines it twice";
    into.adjusted("aliasUnknown", rows.unknown, `${source.path}: ${rows.firstUnknown} is unknown, because ${why}`);
    return true;
  }

  #ticksOf(ms: number): number | bigint {
    return this.#ticksPerMs === 1n ? ms : BigInt(ms) * this.#ticksPerMs;
  }
}

/** Many byte strings are valid Protocol Buffers without any known field. */
function checked(payload: Payload): Payload {
  if (payload.uuid === COMPRESSED)
    throw new RingtideError("UNSUPPORTED", "the payload is compressed: turn compression off in the edge node");
  if (payload.metrics.length > 0 || (payload.timestamp ?? payload.seq) !== null) return payload;
  throw new RingtideError("REQUEST_INVALID", "the payload is not Sparkplug B: it has no metrics, timestamp or seq");
}

function plausibleMs(timestamp: Uint64 | null, reading: Reading): number | undefined {
  if (typeof timestamp !== "number" || timestamp < FEBRUARY_2000_MS) return undefined;
  return isPlausibleNumber(timestamp, reading, false) ? timestamp : undefined;
}

function bdSeqOf({ metrics }: Payload): number | undefined {
  const metric = metrics.find(({ name }) => name === "bdSeq");
  const bdSeq = metric?.long ?? metric?.int ?? null;
  return bdSeq === null ? undefined : Number(bdSeq);
}

/** Counts the messages that are missing before this one. A bridge's replay is not part of the sequence. */
function follow({ reading, edge, deviceId, payload, ms }: Step): void {
  if (reading.isRetained) {
    edge.run++;
    return;
  }
  const seq = seqOf(payload.seq);
  const missing = edge.follow(seq, ms, reading.isResent);
  if (missing === 0) return;
  const example = `${devicePathOf(edge.path, deviceId)}: its edge node sent ${counted(missing, "message")} before seq ${seq} that did not arrive here`;
  reading.into.adjusted("sequenceGap", missing, example);
}

/** After any birth of an edge node, its devices are born again. Such a birth may already have come through another node. */
function endDeviceBirths(
  { reading, edge, ms, mark }: Step,
  before: Birth | undefined,
  bdSeq: number | undefined,
): void {
  const isClockSetBack = before !== undefined && ms < before.bornMs;
  for (const [id, device] of edge.sources) {
    if (id === OWN) continue;
    const isOlder = (device.birth?.bornMs ?? 0) < ms;
    if (isOlder || (!reading.isRetained && (isClockSetBack || device.run === edge.run))) device.endBirth(ms - 1);
    // The death of the previous connection was lost, or is yet to come.
    if (isOlder && before !== undefined && before.bdSeq !== bdSeq) device.die(ms, edge.heardMs, mark);
  }
}

/** The timestamp of a will is that of its connection, so the death gets its arrival time. */
function readNodeDeath({ reading, edge, payload, mark }: Step): void {
  const own = edge.admit(OWN);
  const bdSeq = bdSeqOf(payload);
  const born = own.isDead || own.isReplaced ? undefined : own.birth?.bdSeq;
  // The next number is no stale one: its birth was lost, or the library counts ahead when it disconnects.
  if (bdSeq !== undefined && born !== undefined && bdSeq !== born && bdSeq !== seqAfter(born)) {
    reading.into.adjusted("deathSkipped", 1, `${edge.path}: the death has bdSeq ${bdSeq}, but the birth has ${born}`);
    return;
  }
  for (const source of edge.sources.values())
    source.die(Math.max(reading.nowMs, edge.heardMs + 1, source.markedMs + 1), edge.heardMs, mark);
}

function readDeviceDeath(step: Step): void {
  const { reading, edge, deviceId, ms, mark } = step;
  follow(step);
  const source = edge.admit(deviceId);
  if (source.run !== edge.run && ms < (source.birth?.bornMs ?? 0))
    reading.into.adjusted("deathSkipped", 1, `${source.path}: the death is older than the birth`);
  else source.die(ms, 0, mark);
}
