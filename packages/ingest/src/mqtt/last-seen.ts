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
import type { Gathering, Reading, StaleRows } from "./gathering.ts";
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
}

interface StoredRow {
  readonly time: bigint;
  readonly values: ReadonlyMap<string | undefined, unknown>;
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

  /** Returns the time for a row. If `isStale`, add its rows to the gathering's `stale`, so that `settle` checks them. */
  timeOf(stated: bigint, path: string, reading: Reading): { readonly time: bigint; readonly isStale: boolean } {
    reading.checksum ??= crc32c(reading.payload);
    const { checksum, state } = reading;
    const key = `${stated} ${checksum} ${path}`;
    const earlier = reading.isResent ? this.#given.get(key) : undefined;
    if (earlier !== undefined) return { time: earlier, isStale: false };
    const now = BigInt(reading.nowMs) * this.#ticksPerMs;
    let latest = this.#latest.get(path);
    let isStale = false;
    if (latest?.stated !== stated) {
      isStale = now - stated > (latest?.delay ?? 0n) + BigInt(LATE_MS) * this.#ticksPerMs;
      // The previous message was delayed, and so got too late a time. The order matters more.
      const given = latest !== undefined && stated > latest.stated ? later(stated, latest.given + 1n) : stated;
      const isLive = reading.isBacklog !== true && !reading.isResent;
      latest = { stated, delay: now - stated, lag: isLive ? now - stated : (latest?.lag ?? 0n), given, checksum };
      this.#latest.put(path, latest, ENTRY_BYTES);
      const clock = this.#clocks.get(state.parent);
      if (!reading.isResent && stated <= now && stated > (clock ?? 0n))
        this.#clocks.put(state.parent, stated, ENTRY_BYTES);
    } else if (latest.checksum !== checksum) {
      latest.given = later(latest.given + 1n, this.#estimate(now - latest.lag, reading));
      latest.checksum = checksum;
    }
    if (latest.given !== stated) reading.into.adjusted("timeShifted", 1, `${path}: last_seen has not changed`);
    this.#given.put(key, latest.given, ENTRY_BYTES);
    return { time: latest.given, isStale };
  }

  /** The arrival of a message from a backlog says nothing, but the messages of other devices do. */
  #estimate(arrival: bigint, { isBacklog, isRetained, state }: Reading): bigint {
    if (isRetained) return 0n;
    return isBacklog === true ? (this.#clocks.get(state.parent) ?? 0n) : arrival;
  }

  /** Moves the rows that would replace stored ones. After a transient error, it can be called again. */
  async settle(into: Gathering): Promise<void> {
    await forEachConcurrently(into.stale, CONCURRENT_READS, async (stale) => {
      const stored = await this.#storedFrom(stale, `LIMIT ${SEARCHED_ROWS}`);
      if (stored[0]?.time !== stale.stated) return;
      const newest = stored.length < SEARCHED_ROWS ? [] : await this.#storedFrom(stale, "ORDER BY TIME DESC LIMIT 1");
      const time = this.#timeAmong([...stored, ...newest], stale);
      if (time === undefined) return;
      for (let row = stale.fromRow; row < stale.toRow; row++) into.batch.setTime(row, time);
      this.#given.put(`${stale.stated} ${stale.reading.checksum} ${stale.path}`, time, ENTRY_BYTES);
      const latest = this.#latest.get(stale.path);
      if (latest?.stated !== stale.stated) return;
      latest.given = later(latest.given, time);
      latest.delay = 0n;
      latest.lag = 0n;
    });
    into.stale.length = 0;
  }

  /** `stored` begins at the stated time, and ends with the newest row. Returns undefined if the message has no row. */
  #timeAmong(stored: readonly StoredRow[], { reading, path, fromRow, toRow }: StaleRows): bigint | undefined {
    const { batch } = reading.into;
    const own = batch.devices.indexOf(path, fromRow);
    if (own < 0 || own >= toRow) return undefined;
    const start = batch.starts[own] as number;
    const isRepeatedBy = ({ values }: StoredRow): boolean =>
      (batch.layouts[own] as Layout).measurements.every(
        (name, i) =>
          String(values.get(`${path}.${name}`) ?? batch.valueAt(start + i)) === String(batch.valueAt(start + i)),
      );
    const newest = stored.at(-1) as StoredRow;
    // ON, OFF, ON are three readings, so only a message that is sent again can repeat another row than the newest.
    const repeated = (reading.isResent ? stored : [newest]).find(isRepeatedBy);
    if (repeated !== undefined) return repeated.time;
    reading.into.adjusted("timeShifted", 1, `${path}: last_seen has not changed`, undefined, batch.origins[own]);
    return later(newest.time + 1n, this.#estimate(BigInt(reading.nowMs) * this.#ticksPerMs, reading));
  }

  async #storedFrom({ path, stated }: StaleRows, clauses: string): Promise<readonly StoredRow[]> {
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
