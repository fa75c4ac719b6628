import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type Clock,
  type Compute,
  createInlineCompute,
  type Disk,
  hasCode,
  type Kv,
  nullLogger,
  type RequestId,
  type RingtideError,
  utf8Bytes,
} from "@ringtide/common";
import { createCompute, createMetrics, openLevelKv, systemClock } from "@ringtide/common/node";
import { isFull } from "@ringtide/testkit/testing";
import { type EncoderVersion, NEWEST_ENCODER_VERSION } from "@ringtide/tsfile";
import { unsyncedDisk } from "../../../../test/support/unsynced-disk.ts";
import type { ApplyOutcome, Command, DigestVersion, FileIdentity, SnapshotManifest } from "../../src/api.ts";
import { encodeCommand } from "../../src/commands/commands.ts";
import { Engine } from "../../src/engine.ts";
import type { FeedUpdate } from "../../src/feeds/feed.ts";
import { IndexCache } from "../../src/files/index-cache.ts";
import type { EngineOptions } from "../../src/options.ts";
import { checkSnapshot, type FileCheck, presentFiles } from "../../src/snapshot/install.ts";
import type { SplitPart } from "../../src/snapshot/split.ts";
import { encodeCompaction } from "../../src/store/records.ts";
import { overriding } from "./overriding.ts";

export const GROUP = 16;
export const SLOT_STRATEGY = { name: "device-hash", slotCount: 10_000, salt: 2333 } as const;

/** Shared by all hosts, because starting a thread takes longer than most tests. It keeps nothing between tasks. */
const threads = createCompute({ threads: 2 });

/** Leaves out the store's fsync, as `unsyncedDisk` does for files. */
function unsynced(kv: Kv): Kv {
  return isFull ? kv : overriding(kv, { write: (changes) => kv.write(changes, { sync: false }) });
}

/** Replacements for the real disk and store. */
interface HostPorts {
  readonly disk?: Disk;
  readonly wrapKv?: (kv: Kv) => Kv;
}

export interface HostOptions extends HostPorts {
  readonly cacheBytes?: number;
  readonly blockRows?: number;
  readonly maxBatchRows?: number;
  readonly autoCreateSeries?: boolean;
  readonly compactionBytesPerSecond?: number;
  readonly compactionTurn?: number;
  readonly keepFreeBytes?: number;
  readonly cleaningTurns?: EngineOptions["cleaningTurns"];
  readonly flushThread?: EngineOptions["flushThread"];
  readonly saveTrash?: EngineOptions["saveTrash"];
  readonly clock?: Clock;
  /** Runs the compactions. */
  readonly compute?: Compute;
  readonly onFailure?: (error: RingtideError) => void;
  /** The encoder version that the entry at `index` asks for. If left out, the newest. */
  readonly encoderVersionAt?: (index: number) => EncoderVersion;
  /** Like `encoderVersionAt`, for state digests. */
  readonly digestVersionAt?: (index: number) => DigestVersion;
}

/**
 * A log entry: a payload, a FLUSH (optionally with a content digest request or feed updates), or a COMPACT of files by
 * index. Entry i has log index i + 1.
 */
export type LogEntry =
  | Uint8Array
  | "close"
  | "compare"
  | { readonly close: FeedUpdate }
  | { readonly compact: readonly number[]; readonly feedPosition?: number };

/** The state that the host stores with the checkpoint at an entry. */
export function hostStateAt(index: number): Uint8Array {
  return utf8Bytes(`host at ${index}`);
}

/** An engine with its log, in a temporary directory. It can be stopped and started again. */
export class Host {
  readonly log: LogEntry[] = [];
  readonly outcomes: (ApplyOutcome | undefined)[] = [];
  readonly directory = mkdtempSync(join(tmpdir(), "ringtide-engine-"));
  readonly #options: HostOptions;
  #kv: Kv | undefined;
  #engine: Engine | undefined;

  private constructor(options: HostOptions) {
    this.#options = options;
  }

  static async start(options: HostOptions = {}): Promise<Host> {
    const host = new Host(options);
    await host.open();
    return host;
  }

  get engine(): Engine {
    if (this.#engine === undefined) throw new Error("the engine is not open");
    return this.#engine;
  }

  get filesDirectory(): string {
    return join(this.directory, "files");
  }

  /** Opens the engine on the directory, and applies the log after its checkpoint again. */
  async open(ports: HostPorts = this.#options): Promise<void> {
    this.#engine = await Engine.open(await this.#engineOptions(ports));
    for (let at = this.engine.checkpointIndex; at < this.log.length; at++) this.#feed(at);
  }

  async #engineOptions({ disk, wrapKv = (kv) => kv }: HostPorts): Promise<EngineOptions> {
    this.#kv ??= await openLevelKv(join(this.directory, "kv"));
    const { onFailure, clock = systemClock } = this.#options;
    return {
      group: GROUP,
      directory: this.filesDirectory,
      kv: wrapKv(unsynced(this.#kv)),
      kvPrefix: utf8Bytes(`group/${GROUP}/`),
      disk: disk ?? unsyncedDisk(),
      // Compactions must use the test's disk, too.
      compute: this.#options.compute ?? (disk === undefined ? threads : createInlineCompute({ disk, clock })),
      clock,
      logger: nullLogger,
      metrics: createMetrics(),
      indexCache: new IndexCache(this.#options.cacheBytes ?? 1 << 20),
      ...(this.#options.cleaningTurns && { cleaningTurns: this.#options.cleaningTurns }),
      flushThread: this.#options.flushThread,
      ...(this.#options.saveTrash && { saveTrash: this.#options.saveTrash }),
      slotStrategy: SLOT_STRATEGY,
      autoCreateSeries: this.#options.autoCreateSeries ?? true,
      maxEntryBytes: 16 * 1024 * 1024,
      blockRows: this.#options.blockRows ?? 4096,
      maxBatchRows: this.#options.maxBatchRows ?? 16_384,
      compactionBytesPerSecond: this.#options.compactionBytesPerSecond ?? 64 * 1024 * 1024,
      compactionTurn: this.#options.compactionTurn ?? 0,
      keepFreeBytes: this.#options.keepFreeBytes ?? 0,
      ...(onFailure === undefined ? {} : { onFailure }),
    };
  }

  /** Installs a snapshot; the engine must not be open. */
  async install(
    directory: string,
    manifest: SnapshotManifest,
    ports: HostPorts = this.#options,
    checked?: readonly FileIdentity[],
  ): Promise<void> {
    await Engine.install(await this.#engineOptions(ports), directory, manifest, checked);
  }

  /** The files that an installation would take from `directory`. */
  async checkSnapshot(
    directory: string,
    manifest: SnapshotManifest,
    check?: FileCheck,
  ): Promise<readonly FileIdentity[]> {
    return checkSnapshot(await this.#engineOptions({}), directory, manifest, check);
  }

  async presentFiles(manifest: SnapshotManifest): Promise<readonly FileIdentity[]> {
    return presentFiles(await this.#engineOptions({}), manifest);
  }

  /**
   * Splits the replica at its last checkpoint. The first part keeps the group number. Returns the engines of all parts;
   * the caller closes them before it stops the host.
   */
  async split(parts: readonly SplitPart[], ports: HostPorts = this.#options): Promise<readonly Engine[]> {
    const { checkpointIndex: index } = this.engine;
    await this.#engine?.close();
    this.#engine = undefined;
    const options = await this.#engineOptions(ports);
    const placeOf = (group: number): EngineOptions =>
      group === GROUP
        ? options
        : {
            ...options,
            group,
            directory: join(this.directory, `files-${group}`),
            kvPrefix: utf8Bytes(`group/${group}/`),
          };
    await Engine.split({ parent: options, placeOf, parts, index, slotStrategy: options.slotStrategy });
    return Promise.all(parts.map(({ group }) => Engine.open(placeOf(group))));
  }

  /** Takes over the log of another host up to its end, to apply what follows a snapshot of that host. */
  follow(other: Host): void {
    this.log.splice(0, this.log.length, ...other.log);
  }

  #feed(at: number): ApplyOutcome | undefined {
    const entry = this.log[at];
    if (entry instanceof Uint8Array) return this.engine.apply(at + 1, entry);
    const encoderVersion = this.#options.encoderVersionAt?.(at + 1) ?? NEWEST_ENCODER_VERSION;
    if (entry === undefined) throw new Error(`entry ${at + 1} is in the log`);
    const order = { encoderVersion, digestVersion: this.#options.digestVersionAt?.(at + 1) ?? 1 };
    if (entry === "close") this.engine.flushMemtable(at + 1, hostStateAt(at + 1), order);
    else if (entry === "compare")
      this.engine.flushMemtable(at + 1, hostStateAt(at + 1), { ...order, contentVersion: 1 });
    else if ("close" in entry) this.engine.flushMemtable(at + 1, hostStateAt(at + 1), { ...order, feeds: entry.close });
    else {
      const { compact: inputs, feedPosition = 0 } = entry;
      this.engine.compact(at + 1, encodeCompaction({ inputs, encoderVersion, feedPosition }));
    }
    return undefined;
  }

  /** Appends and applies an entry. */
  append(entry: LogEntry): ApplyOutcome | undefined {
    const outcome = this.#feed(this.log.push(entry) - 1);
    this.outcomes.push(outcome);
    return outcome;
  }

  /**
   * Checks, appends and applies a command. A command that the check refuses because of the schema is applied all the
   * same, as if the schema had changed in between. Applying it must refuse it, too.
   */
  apply(command: Command, request?: RequestId): ApplyOutcome {
    const payload = encodeCommand(request, command);
    const isRefused = this.#isRefused(payload);
    const outcome = this.append(payload) as ApplyOutcome;
    if (isRefused && outcome.ok) throw new Error("the check refused what was then applied");
    return outcome;
  }

  #isRefused(payload: Uint8Array): boolean {
    try {
      for (const _ of this.engine.check(payload));
      return false;
    } catch (error) {
      if (!hasCode(error, "SOURCE_MISMATCH", "SOURCE_SPLIT", "TYPE_MISMATCH", "VALUE_OUT_OF_RANGE")) throw error;
      return true;
    }
  }

  async flushMemtable(): Promise<void> {
    this.append("close");
    await this.engine.settled();
  }

  /** Compacts files, given by index, into one. */
  async compact(files: readonly number[]): Promise<void> {
    this.append({ compact: files });
    await this.flushMemtable();
    await this.engine.compacted();
  }

  /** Returns the names and digests of the replica's data files, and of a state file with its other records. */
  async records(): Promise<readonly FileIdentity[]> {
    const directory = join(this.directory, "records");
    const { files } = await this.engine.exportSnapshot(directory);
    rmSync(directory, { recursive: true });
    return files;
  }

  async restart(): Promise<void> {
    await this.stop();
    await this.open();
  }

  async stop(): Promise<void> {
    await this.#engine?.close();
    this.#engine = undefined;
    await this.#kv?.close();
    this.#kv = undefined;
  }

  /** Stops the engine and removes the directory. */
  async destroy(): Promise<void> {
    await this.stop();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
