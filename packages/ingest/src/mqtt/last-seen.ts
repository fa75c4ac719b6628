/*
 * Zigbee2MQTT's `last_seen` is when the device was last heard, not when the message was sent. A timeout of occupancy, the
 * reset of an action and the effect of a command all repeat it, and so they need a later time.
 *
 * `timeOf` gives each message a time from what this node remembers. If another node may have stored a message with the
 * same `last_seen`, that time is provisional, and `settle` checks it against the stored rows before the write.
 */
import { ByteCache, crc32c, forEachConcurrently, type Precision, TICKS_PER_MS } from "@ringtide/common";
import { later } from "@ringtide/engine";
import type { Gathering, Placement, Reading, StaleRows, StoredRow } from "./gathering.ts";
import { isRepeatedBy, storedSince } from "./stored-messages.ts";
import type { ReadingNode } from "./text-series.ts";

const CACHE_BYTES = 16 * 1024 * 1024;
const ENTRY_BYTES = 128;
/** A message that is this much later than the previous one of its path may repeat a time that another node has stored. */
const LATE_MS = 1000;
const CONCURRENT_READS = 8;

/** The latest `last_seen` of a path, and its latest message. Times are ticks. */
interface Latest {
  readonly stated: bigint;
  /** How long after `stated` its first message arrived. This includes the difference between the clocks. */
  delay: bigint;
  /** The same for the latest such message that was not held back or sent again. */
  lag: bigint;
  given: bigint;
  checksum: number;
  /** True if another node has stored messages with this `last_seen`. */
  isShared: boolean;
  /** Set while the time of the latest message awaits `settle`. */
  unsettled: Placement | undefined;
}

export class LastSeen {
  readonly #node: ReadingNode;
  readonly #ticksPerMs: bigint;
  readonly #latest = new ByteCache<Latest>(CACHE_BYTES);
  /** By path, `last_seen` and checksum: the time of a message, in case it is sent again. */
  readonly #given = new ByteCache<bigint>(CACHE_BYTES);
  /** By the topics' parent: the newest `last_seen` of any device. The messages that follow it are no older. */
  readonly #clocks = new ByteCache<bigint>(CACHE_BYTES);

  constructor(node: ReadingNode, precision: Precision) {
    this.#node = node;
    this.#ticksPerMs = TICKS_PER_MS[precision];
  }

  /** Returns the time for a row. With a placement, add its rows to the gathering's `stale`, so that `settle` checks them. */
  timeOf(stated: bigint, path: string, reading: Reading): { readonly time: bigint; readonly placement?: Placement } {
    reading.checksum ??= crc32c(reading.payload);
    const { checksum } = reading;
    const key = keyOf(stated, checksum, path);
    const earlier = reading.isResent ? this.#given.get(key) : undefined;
    if (earlier !== undefined) return { time: earlier };
    const now = this.#arrivalOf(reading);
    let latest = this.#latest.get(path);
    const previous = latest?.unsettled;
    let isLate = reading.isResent && latest?.isShared === true;
    if (latest?.stated !== stated) {
      isLate = now - stated > (latest?.delay ?? 0n) + BigInt(LATE_MS) * this.#ticksPerMs;
      latest = this.#firstWith(stated, checksum, reading, latest);
      this.#latest.put(path, latest, ENTRY_BYTES);
      this.#advanceClock(stated, reading);
    } else if (latest.checksum !== checksum) {
      latest.given = later(latest.given + 1n, this.#estimate(now - latest.lag, reading));
      latest.checksum = checksum;
    }
    if (latest.given !== stated) reading.into.adjusted("timeShifted", 1, `${path}: last_seen has not changed`);
    if (!isLate && previous === undefined) {
      this.#given.put(key, latest.given, ENTRY_BYTES);
      return { time: latest.given };
    }
    latest.unsettled = { stated, checksum, isLate, previous, time: latest.given, stored: undefined };
    return { time: latest.given, placement: latest.unsettled };
  }

  #arrivalOf({ nowMs }: Reading): bigint {
    return BigInt(nowMs) * this.#ticksPerMs;
  }

  /** Returns the state of a path after its first message with a new `last_seen`. */
  #firstWith(stated: bigint, checksum: number, reading: Reading, before: Latest | undefined): Latest {
    const delay = this.#arrivalOf(reading) - stated;
    const isLive = reading.isBacklog !== true && !reading.isResent;
    // The previous message was delayed, and so got too late a time. The order matters more.
    const given = before !== undefined && stated > before.stated ? later(stated, before.given + 1n) : stated;
    const lag = isLive ? delay : (before?.lag ?? 0n);
    return { stated, delay, lag, given, checksum, isShared: false, unsettled: undefined };
  }

  #advanceClock(stated: bigint, reading: Reading): void {
    if (reading.isResent || stated > this.#arrivalOf(reading)) return;
    const { parent } = reading.state;
    if (stated > (this.#clocks.get(parent) ?? 0n)) this.#clocks.put(parent, stated, ENTRY_BYTES);
  }

  /** The arrival of a message from a backlog says nothing, but the messages of other devices do. */
  #estimate(arrival: bigint, { isBacklog, isRetained, state }: Reading): bigint {
    if (isRetained) return 0n;
    return isBacklog === true ? (this.#clocks.get(state.parent) ?? 0n) : arrival;
  }

  /**
   * Moves the rows that would replace stored ones, and those of the messages behind them. After a transient error, it can
   * be called again.
   */
  async settle(into: Gathering): Promise<void> {
    const byPath = Map.groupBy(into.stale, ({ path }) => path);
    await forEachConcurrently(byPath.values(), CONCURRENT_READS, async (messages) => {
      for (const stale of messages)
        if (stale.placement.stored === undefined) this.#place(stale, await storedSince(this.#node, stale));
    });
    into.stale.length = 0;
  }

  #place(stale: StaleRows, stored: readonly StoredRow[]): void {
    const { placement, reading, path, fromRow, toRow } = stale;
    const { stated, checksum } = placement;
    // The write of the previous message may have failed before its time was settled.
    const previous = placement.previous?.stored === undefined ? undefined : placement.previous;
    const from = previous !== undefined && previous.stated <= stated ? previous.time + 1n : stated;
    const isDuplicate = previous?.stated === stated && previous.checksum === checksum;
    const time = isDuplicate ? previous.time : (this.#timeAmong(stored, from, stale) ?? later(placement.time, from));
    if (time !== placement.time) for (let row = fromRow; row < toRow; row++) reading.into.batch.setTime(row, time);
    placement.time = time;
    placement.stored = stored;
    placement.previous = undefined;
    this.#given.put(keyOf(stated, checksum, path), time, ENTRY_BYTES);
    const latest = this.#latest.get(path);
    if (latest?.unsettled === placement) latest.unsettled = undefined;
    if (latest?.stated !== stated) return;
    latest.given = later(latest.given, time);
    if (stored.length === 0) return;
    latest.isShared = true;
    latest.delay = 0n;
    latest.lag = 0n;
  }

  /** `stored` begins at the stated time, and ends with the newest row. Returns a time from `from` on, or undefined without rows. */
  #timeAmong(stored: readonly StoredRow[], from: bigint, stale: StaleRows): bigint | undefined {
    const { reading, path, fromRow, toRow, placement } = stale;
    const { batch } = reading.into;
    const own = batch.devices.indexOf(path, fromRow);
    if (stored.length === 0 || own < 0 || own >= toRow) return undefined;
    const newest = stored.at(-1) as StoredRow;
    // ON, OFF, ON are three readings, so only a message that is sent again can repeat another row than the newest.
    const candidates = reading.isResent ? stored : [newest];
    const repeated = candidates.find((row) => row.time >= from && isRepeatedBy(row, stale, own));
    if (repeated !== undefined) return repeated.time;
    if (placement.time === placement.stated)
      reading.into.adjusted("timeShifted", 1, `${path}: last_seen has not changed`, undefined, batch.origins[own]);
    return later(later(newest.time + 1n, from), this.#estimate(this.#arrivalOf(reading), reading));
  }
}

function keyOf(stated: bigint, checksum: number, path: string): string {
  return `${stated} ${checksum} ${path}`;
}
