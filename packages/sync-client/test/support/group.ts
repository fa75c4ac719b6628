import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInlineCompute, type Kv, nullLogger, utf8Bytes } from "@ringtide/common";
import { createDisk, createMetrics, openLevelKv, systemClock } from "@ringtide/common/node";
import {
  type ApplyOutcome,
  type Command,
  Engine,
  type EngineOptions,
  encodeCommand,
  type FeedUpdate,
  IndexCache,
} from "@ringtide/engine";
import {
  type Column,
  columnFromValues,
  DataType,
  encodeBlock,
  MAX_TIME,
  MIN_TIME,
  NEWEST_ENCODER_VERSION,
  timeAt,
  timesFromNumbers,
  valueAt,
} from "@ringtide/tsfile";
import { scanDevice } from "../../../../test/support/device-reads.ts";

export const GROUP = 16;
export const SLOT_STRATEGY = { name: "device-hash", slotCount: 10_000, salt: 2333 } as const;

/** One replica of a data group with its log, on a real disk. */
export class Group {
  readonly directory: string;
  readonly number: number;
  engine: Engine;
  readonly #kv: Kv;
  #index = 0;
  flushes = 0;
  #isPart = false;

  private constructor(directory: string, number: number, engine: Engine, kv: Kv) {
    this.directory = directory;
    this.number = number;
    this.engine = engine;
    this.#kv = kv;
  }

  static async start(number = GROUP): Promise<Group> {
    const directory = mkdtempSync(join(tmpdir(), "ringtide-sender-"));
    const kv = await openLevelKv(join(directory, "kv"));
    return new Group(directory, number, await Engine.open(Group.#optionsOf(directory, number, kv)), kv);
  }

  static #optionsOf(directory: string, number: number, kv: Kv): EngineOptions {
    const disk = createDisk();
    return {
      group: number,
      directory: join(directory, `files-${number}`),
      kv,
      kvPrefix: utf8Bytes(`group/${number}/`),
      disk,
      compute: createInlineCompute({ disk, clock: systemClock }),
      clock: systemClock,
      logger: nullLogger,
      metrics: createMetrics(),
      indexCache: new IndexCache(1 << 20),
      slotStrategy: SLOT_STRATEGY,
      autoCreateSeries: true,
      maxEntryBytes: 16 * 1024 * 1024,
      compactionBytesPerSecond: 64 * 1024 * 1024,
      compactionTurn: 0,
      keepFreeBytes: 0,
    };
  }

  /** Gives half of the slots to a new group, which is on the same disk. */
  async split(number: number): Promise<Group> {
    await this.close({ feedPosition: 0, news: [], gone: [], flushedMs: 0 });
    await this.engine.close();
    const placeOf = (group: number) => Group.#optionsOf(this.directory, group, this.#kv);
    const half = SLOT_STRATEGY.slotCount / 2;
    await Engine.split({
      ...{ parent: placeOf(this.number), placeOf, index: this.#index, slotStrategy: SLOT_STRATEGY },
      parts: [
        { group: this.number, slots: [[0, half]] },
        { group: number, slots: [[half, SLOT_STRATEGY.slotCount]] },
      ],
    });
    this.engine = await Engine.open(placeOf(this.number));
    const part = new Group(this.directory, number, await Engine.open(placeOf(number)), this.#kv);
    part.#index = this.#index;
    part.#isPart = true;
    return part;
  }

  apply(command: Command): ApplyOutcome {
    return this.engine.apply(++this.#index, encodeCommand(undefined, command, this.engine.epoch));
  }

  async close(update: FeedUpdate): Promise<void> {
    this.flushes++;
    this.engine.flushMemtable(++this.#index, new Uint8Array(0), {
      encoderVersion: NEWEST_ENCODER_VERSION,
      digestVersion: 1,
      feeds: update,
    });
    await this.engine.settled();
  }

  /** Writes `count` rows with the times `from`, `from` + 1, and so on. Each series is a DOUBLE. */
  write(
    device: string,
    from: number,
    count: number,
    valueAt: (time: number) => number = (time) => time,
    measurements: readonly string[] = ["s"],
  ): void {
    const times = Array.from({ length: count }, (_, i) => from + i);
    const column = (): Column => columnFromValues(DataType.DOUBLE, times.map(valueAt));
    const batch = { rows: count, times: timesFromNumbers(times), columns: measurements.map(column) };
    const outcome = this.apply({
      kind: "insertBlocks",
      blocks: [{ device, measurements, block: encodeBlock(batch) }],
    });
    if (!outcome.ok) throw new Error(outcome.message);
  }

  /** The rows of `device.s`: times and values. */
  async rows(device: string): Promise<(readonly [bigint, unknown])[]> {
    const { signal } = new AbortController();
    const range = { from: MIN_TIME, to: MAX_TIME };
    const rows: (readonly [bigint, unknown])[] = [];
    for await (const { rows: count, times, columns } of scanDevice(this.engine, {
      ...{ device, measurements: ["s"], range, descending: false, signal },
    }))
      for (let row = 0; row < count; row++)
        if (times !== undefined && columns[0] !== undefined) rows.push([timeAt(times, row), valueAt(columns[0], row)]);
    return rows;
  }

  async stop(): Promise<void> {
    await this.engine.close();
    // A part shares these with its group.
    if (this.#isPart) return;
    await this.#kv.close();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
