/*
 * Zigbee2MQTT's `last_seen` is when the device was last heard, not when the message was sent. A timeout of occupancy, the
 * reset of an action and the effect of a command all repeat it, and so they need a later time.
 */
import {
  asRingtideError,
  assert,
  ByteCache,
  crc32c,
  forEachConcurrently,
  isTransient,
  type Precision,
  TICKS_PER_MS,
} from "@ringtide/common";
import { timeAt, valueAt } from "@ringtide/tsfile";
import type { Layout } from "../rows/parsed-rows.ts";
import type { Gathering, Placement, Reading, StaleRows, StoredRow } from "./gathering.ts";
import type { ReadingNode } from "./text-series.ts";

const CACHE_BYTES = 16 * 1024 * 1024;
const ENTRY_BYTES = 128;
/** A message that is this much later than the previous one of its path may repeat a time that another node has stored. */
const LATE_MS = 1000;
/** The stored rows among which a message is searched. */
const SEARCHED_ROWS = 16;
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
    const { checksum, state } = reading;
    const key = `${stated} ${checksum} ${path}`;
    const earlier = reading.isResent ? this.#given.get(key) : undefined;
    if (earlier !== undefined) return { time: earlier };
    const now = BigInt(reading.nowMs) * this.#ticksPerMs;
    let latest = this.#latest.get(path);
    const previous = latest?.unsettled;
    let isLate = reading.isResent && latest?.isShared === true;
    if (latest?.stated !== stated) {
      isLate = now - stated > (latest?.delay ?? 0n) + BigInt(LATE_MS) * this.#ticksPerMs;
      // The previous message was delayed, and so got too late a time. The order matters more.
      const given = latest !== undefined && stated > latest.stated ? later(stated, latest.given + 1n) : stated;
      const isLive = reading.isBacklog !== true && !reading.isResent;
      latest = {
        stated,
        delay: now - stated,
        lag: isLive ? now - stated : (latest?.lag ?? 0n),
        given,
        checksum,
        isShared: false,
        unsettled: undefined,
      };
      this.#latest.put(path, latest, ENTRY_BYTES);
      const clock = this.#clocks.get(state.parent);
      if (!reading.isResent && stated <= now && stated > (clock ?? 0n))
        this.#clocks.put(state.parent, stated, ENTRY_BYTES);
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
        if (stale.placement.stored === undefined) this.#place(stale, await this.#storedFor(stale));
    });
    into.stale.length = 0;
  }

  /** Returns the rows from the message's `last_seen` on if an earlier message is stored at that time, and otherwise none. */
  async #storedFor(stale: StaleRows): Promise<readonly StoredRow[]> {
    const { stated, isLate, previous } = stale.placement;
    if (!isLate && previous?.stored !== undefined) return previous.stated === stated ? previous.stored : [];
    const stored = await this.#storedFrom(stale, `LIMIT ${SEARCHED_ROWS}`);
    if (stored[0]?.time !== stated) return [];
    if (stored.length < SEARCHED_ROWS) return stored;
    return [...stored, ...(await this.#storedFrom(stale, "ORDER BY TIME DESC LIMIT 1"))];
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
    this.#given.put(`${stated} ${checksum} ${path}`, time, ENTRY_BYTES);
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
    const start = batch.starts[own] as number;
    const isRepeatedBy = ({ values }: StoredRow): boolean =>
      (batch.layouts[own] as Layout).measurements.every(
        (name, i) =>
          String(values.get(`${path}.${name}`) ?? batch.valueAt(start + i)) === String(batch.valueAt(start + i)),
      );
    const newest = stored.at(-1) as StoredRow;
    // ON, OFF, ON are three readings, so only a message that is sent again can repeat another row than the newest.
    const repeated = (reading.isResent ? stored : [newest]).find((row) => row.time >= from && isRepeatedBy(row));
    if (repeated !== undefined) return repeated.time;
    if (placement.time === placement.stated)
      reading.into.adjusted("timeShifted", 1, `${path}: last_seen has not changed`, undefined, batch.origins[own]);
    return later(later(newest.time + 1n, from), this.#estimate(BigInt(reading.nowMs) * this.#ticksPerMs, reading));
  }

  async #storedFrom({ path, placement: { stated } }: StaleRows, clauses: string): Promise<readonly StoredRow[]> {
    const { sessions } = this.#node;
    const rows: StoredRow[] = [];
    try {
      const result = await sessions.execute(sessions.ownSession(), {
        sql: `SELECT * FROM ${path} WHERE time >= ${stated} ${clauses}`,
        statementId: 1,
        numbering: undefined,
        timeoutMs: 0,
        consistency: "strong",
        signal: new AbortController().signal,
      });
      assert(result.kind === "rows", "a query has rows");
      const names = result.rows.columns.map(({ name }) => name);
      for await (const { rows: count, times, columns } of result.rows.batches)
        for (let row = 0; times !== undefined && row < count; row++) {
          const values = new Map(columns.map((column, i) => [names[i], valueAt(column, row)]));
          rows.push({ time: timeAt(times, row), values });
        }
    } catch (error) {
      // After a lasting error, the sender would repeat the message forever. It keeps the time that it states.
      if (isTransient(asRingtideError(error))) throw error;
    }
    return rows;
  }
}

function later(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}
