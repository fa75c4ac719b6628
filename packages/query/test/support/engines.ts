import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { nullLogger, utf8Bytes } from "@ringtide/common";
import { createCompute, createMetrics, openLevelKv, systemClock } from "@ringtide/common/node";
import {
  type Command,
  type DevicesRequest,
  Engine,
  type EngineReader,
  encodeCommand,
  encodeCompaction,
  IndexCache,
  type LastVisitor,
  type ScanRequest,
} from "@ringtide/engine";
import type { Dice } from "@ringtide/testkit/sql-model/dice";
import {
  type ColumnBatch,
  columnFromValues,
  type EncoderVersion,
  encodeBlock,
  eraOf,
  NEWEST_ENCODER_VERSION,
  type Point,
  timesFromBigints,
} from "@ringtide/tsfile";
import { unsyncedDisk } from "../../../../test/support/unsynced-disk.ts";
import { type NaiveSeries, pathOf } from "./naive-reader.ts";
import { GROUPS, groupOf, STRATEGY } from "./test-cluster.ts";

/** The real storage of three groups, in a temporary directory. */
export class Engines {
  readonly engines: readonly Engine[];
  /** Has a directory with the data files of each group. */
  readonly directory: string;
  /** Of the files that are written next. */
  encoderVersion: EncoderVersion = NEWEST_ENCODER_VERSION;
  readonly #close: () => Promise<void>;
  readonly #indexes = new Map<Engine, number>();

  private constructor(engines: readonly Engine[], directory: string, close: () => Promise<void>) {
    this.engines = engines;
    this.directory = directory;
    this.#close = close;
  }

  static async open(): Promise<Engines> {
    const directory = mkdtempSync(join(tmpdir(), "ringtide-query-"));
    const kv = await openLevelKv(join(directory, "kv"));
    const compute = createCompute({ threads: 1 });
    const indexCache = new IndexCache(1 << 20);
    const open = async (group: number) =>
      await Engine.open({
        group,
        directory: join(directory, String(group)),
        kv,
        kvPrefix: utf8Bytes(`group/${group}/`),
        disk: unsyncedDisk(),
        compute,
        clock: systemClock,
        logger: nullLogger,
        metrics: createMetrics(),
        indexCache,
        slotStrategy: STRATEGY,
        autoCreateSeries: true,
        maxEntryBytes: 16 << 20,
      });
    const engines = await Promise.all(GROUPS.map(open));
    return new Engines(engines, directory, async () => {
      await Promise.all(engines.map((engine) => engine.close()));
      await kv.close();
      await compute.close();
      rmSync(directory, { recursive: true });
    });
  }

  engineOf(device: string): Engine {
    const engine = this.engines.find((one) => one.group === groupOf(device));
    if (engine === undefined) throw new Error(`no engine for ${device}`);
    return engine;
  }

  apply(engine: Engine, command: Command): void {
    const payload = encodeCommand(undefined, command);
    if (command.kind !== "insertBatches" && command.kind !== "widenSeries") for (const _ of engine.check(payload));
    const outcome = engine.apply(this.#next(engine), payload);
    if (!outcome.ok) throw new Error(`${outcome.code}: ${outcome.message}`);
  }

  async flush(): Promise<void> {
    for (const engine of this.engines)
      engine.flushMemtable(this.#next(engine), new Uint8Array(0), {
        encoderVersion: this.encoderVersion,
        digestVersion: 1,
      });
    await Promise.all(this.engines.map((engine) => engine.settled()));
  }

  /** Compacts the files of each group into one. */
  async compact(): Promise<void> {
    for (const engine of this.engines) {
      const inputs = engine.files().map(({ index }) => index);
      if (inputs.length > 1)
        engine.compact(
          this.#next(engine),
          encodeCompaction({ inputs, encoderVersion: this.encoderVersion, feedPosition: 0 }),
        );
    }
    await this.flush();
    await Promise.all(this.engines.map((engine) => engine.compacted()));
  }

  #next(engine: Engine): number {
    const index = (this.#indexes.get(engine) ?? 0) + 1;
    this.#indexes.set(engine, index);
    return index;
  }

  insert(device: string, measurements: readonly string[], batch: ColumnBatch): void {
    this.apply(this.engineOf(device), {
      kind: "insertBlocks",
      blocks: [{ device, measurements, block: encodeBlock(batch) }],
    });
  }

  /** Writes the series in pieces and out of order. Some pieces are written twice, with occasional flushes. */
  async write(series: readonly NaiveSeries[], dice: Dice): Promise<void> {
    for (const one of series) {
      const { device } = one;
      const definition = { ...one, path: pathOf(one), encoding: "PLAIN", compression: "SNAPPY" };
      this.apply(this.engineOf(device), { kind: "createSeries", series: [definition] });
    }
    for (const one of series) if (dice.chance(0.3)) this.#writeInVain(one);
    const pieces = series.flatMap((one) => piecesOf(one, dice).map((points) => ({ one, points })));
    for (let i = pieces.length - 1; i > 0; i--) {
      const j = dice.below(i + 1);
      [pieces[i], pieces[j]] = [pieces[j] as (typeof pieces)[0], pieces[i] as (typeof pieces)[0]];
    }
    for (const [at, { one, points }] of pieces.entries()) {
      if (at === Math.floor(pieces.length / 2)) await this.flush();
      this.insertPoints({ ...one, points });
    }
  }

  insertPoints({ device, measurement, type, points }: NaiveSeries): void {
    const column = columnFromValues(
      type,
      points.map(({ value }) => value),
    );
    const times = timesFromBigints(points.map(({ time }) => time));
    this.insert(device, [measurement], { rows: points.length, times, columns: [column] });
  }

  /** Writes points before, among and after those of the series, and deletes them again. */
  #writeInVain({ device, measurement, type, points }: NaiveSeries): void {
    const [first] = points;
    const last = points.at(-1);
    if (first === undefined || last === undefined || eraOf(first.time - 9n) !== eraOf(last.time + 9n)) return;
    const times = [first.time - 9n, first.time, last.time + 9n];
    const column = columnFromValues(
      type,
      times.map(() => last.value),
    );
    this.insert(device, [measurement], { rows: 3, times: timesFromBigints(times), columns: [column] });
    const range = { from: first.time - 9n, to: last.time + 9n };
    this.apply(this.engineOf(device), { kind: "deleteData", patterns: [pathOf({ device, measurement })], ...range });
  }

  async close(): Promise<void> {
    await this.#close();
  }
}

function piecesOf(series: NaiveSeries, dice: Dice): Point[][] {
  const pieces: Point[][] = [];
  for (const point of series.points) {
    const last = pieces.at(-1);
    const [first] = last ?? [];
    const isSameEra = first !== undefined && eraOf(first.time) === eraOf(point.time);
    if (last !== undefined && isSameEra && !dice.chance(0.1)) last.push(point);
    else pieces.push([point]);
  }
  return dice.chance(0.5) ? pieces : [...pieces, ...pieces.slice(0, 1)];
}

/** Passes all calls on to an engine, and records the requests. */
export class WatchedReader implements EngineReader {
  readonly group: number;
  readonly appliedIndex = 0;
  readonly schema: EngineReader["schema"];
  readonly hold: EngineReader["hold"];
  readonly split: Engine["split"];
  scans: ScanRequest[] = [];
  lasts: DevicesRequest[] = [];
  readonly #engine: Engine;

  constructor(engine: Engine) {
    this.group = engine.group;
    this.schema = engine.schema;
    this.hold = () => engine.hold();
    this.split = engine.split;
    this.#engine = engine;
  }

  /** The paths of a request's devices, which must exist. */
  pathsOf({ devices }: DevicesRequest): readonly string[] {
    if (!(devices instanceof Uint32Array)) return devices;
    const paths = new Map(
      Array.from(this.#engine.schema.devicePaths(), (path) => [this.schema.device(path)?.id, path]),
    );
    return Array.from(devices, (id) => paths.get(id) as string);
  }

  scan(request: ScanRequest): ReturnType<Engine["scan"]> {
    this.scans.push(request);
    return this.#engine.scan(request);
  }

  last(request: DevicesRequest, visitor: LastVisitor): Promise<void> {
    this.lasts.push(request);
    return this.#engine.last(request, visitor);
  }
}
