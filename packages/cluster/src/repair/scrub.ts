import {
  asRingtideError,
  ByteRate,
  type Disk,
  type GroupNumber,
  groupName,
  type Metrics,
  RingtideError,
  readTextIfThere,
  sleep,
  utf8Bytes,
} from "@ringtide/common";
import { digestFile } from "@ringtide/tsfile";
import { PeriodicTask, type TaskPorts } from "../base/periodic-task.ts";
import type { GroupReplica } from "../group/group-replica.ts";
import type { Replicas } from "../group/replicas.ts";
import type { NodeHealth } from "../health/node-health.ts";
import { findDamage, isKnownDamage } from "./file-check.ts";

interface ScrubOptions extends TaskPorts {
  readonly disk: Disk;
  readonly dataDirectory: string;
  /** The node reads each data file once in this period. 0 disables the scrub. */
  readonly scrubRoundMs: number;
  readonly replicas: Replicas;
  readonly health: Pick<NodeHealth, "liveness">;
}

interface StoredPlace {
  readonly format: 1;
  readonly doneMs: number | undefined;
}

interface Turn {
  readonly atMs: number;
  readonly group: GroupNumber;
  readonly name: string;
}

const FILE = "scrub.json";
const LOOK_MS = 60_000;
const SAVE_MS = 3_600_000;
/** A slower sync or event loop turn means that the machine is busy with other work. */
const BUSY_MS = 200;
/** The scrub resumes when the machine has not been busy for this long. */
const PAUSE_MS = 2000;
/** The minimum rate, so that a small file is read within minutes even if it is the node's only one. */
const SLOWEST_BYTES_PER_SECOND = 1024 * 1024;
/** To make up for pauses, the scrub reads this many times faster than a round requires. */
const CATCH_UP = 2;

/**
 * Reads each data file once per round, and triggers a repair of those that do not match the manifest. Disks corrupt
 * data that is never read, and a second copy could be damaged before a query notices the first.
 *
 * Rounds have no start. A file's digest determines the moment in each round at which it is due: its turn. Digests are
 * evenly distributed, so the reads are too, however the set of files changes. The node only has to remember the time up
 * to which all turns are done.
 */
export class Scrub {
  readonly #options: ScrubOptions;
  readonly #task: PeriodicTask;
  readonly #metrics: ReturnType<typeof metricsIn>;
  /** The wall time up to which all turns are done. Undefined before the first pass. */
  #doneMs: number | undefined;
  #nextSaveMs = 0;
  #busyUntilMs = 0;

  constructor(options: ScrubOptions) {
    this.#options = options;
    this.#metrics = metricsIn(options.metrics);
    this.#task = new PeriodicTask(options, {
      name: "scrub",
      failureMessage: "scrub failed; retrying",
      // Do not compete with the node's startup.
      firstDelayMs: LOOK_MS,
      pauseMs: LOOK_MS,
      run: () => this.#look(),
    });
  }

  tick(): void {
    if (this.#options.scrubRoundMs === 0) return;
    this.#noteWork();
    this.#task.tick();
  }

  /** Reads the files that are due. */
  async #look(): Promise<void> {
    const { clock, scrubRoundMs } = this.#options;
    this.#doneMs ??= (await this.#load()) ?? Math.floor(clock.wallMs());
    await this.#whileBusy();
    const nowMs = Math.floor(clock.wallMs());
    // The node may have been down for longer than a round, or its clock may have been ahead.
    this.#doneMs = Math.min(Math.max(this.#doneMs, nowMs - scrubRoundMs), nowMs);
    const { turns, totalBytes } = this.#turns(this.#doneMs, nowMs);
    const evenBytesPerSecond = totalBytes / (scrubRoundMs / 1000);
    const rate = new ByteRate(clock, Math.max(SLOWEST_BYTES_PER_SECOND, CATCH_UP * evenBytesPerSecond));
    for (const [i, turn] of turns.entries()) {
      await this.#read(turn, rate);
      // Several files may be due at the same time, which is done only after the last of them.
      this.#doneMs = (turns[i + 1]?.atMs ?? nowMs) - 1;
      await this.#saveNowAndThen();
    }
    this.#doneMs = nowMs;
    await this.#saveNowAndThen();
  }

  /** The turns after `doneMs` and up to `nowMs`, in order. */
  #turns(doneMs: number, nowMs: number): { readonly turns: readonly Turn[]; readonly totalBytes: number } {
    const turns: Turn[] = [];
    let totalBytes = 0;
    for (const { raft, storage } of this.#options.replicas)
      for (const { name, digest, sizeBytes } of storage?.files() ?? []) {
        totalBytes += sizeBytes;
        const atMs = turnAfter(doneMs, digest, this.#options.scrubRoundMs);
        if (atMs <= nowMs) turns.push({ atMs, group: raft.group, name });
      }
    return { turns: turns.sort((a, b) => a.atMs - b.atMs || a.group - b.group), totalBytes };
  }

  async #read(turn: Turn, rate: ByteRate): Promise<void> {
    const { logger, replicas } = this.#options;
    const { group, name } = turn;
    try {
      const replica = replicas.get(group);
      if (replica !== undefined) await this.#check(replica, name, rate);
    } catch (error) {
      this.#task.signal.throwIfAborted();
      const { code, message } = asRingtideError(error);
      // The replica was closed or is being replaced. Its files are read in the next round.
      if (code === "SHUTTING_DOWN") return;
      logger.warn("scrub failed to check a data file", { code, group: groupName(group), file: name, reason: message });
    }
  }

  async #check(replica: GroupReplica, name: string, rate: ByteRate): Promise<void> {
    if (isKnownDamage(replica, name)) return;
    const { signal } = this.#task;
    const pause = async (bytes: number) => {
      this.#metrics.readBytes.add(bytes);
      await rate.passed(bytes, signal);
      await this.#whileBusy();
    };
    const digestOf = async (path: string) => (await digestFile(this.#options.disk, path, pause)).digest;
    if (await findDamage(replica, name, digestOf, signal)) this.#metrics.damaged.add(1);
  }

  /** Pauses the scrub if the disks or the event loop are busy, or the disks have no space for a repair. */
  #noteWork(): void {
    const { clock, health } = this.#options;
    const { oldestPendingSyncMs, longestTurnMs, diskLevel } = health.liveness();
    if (diskLevel > 0 || oldestPendingSyncMs >= BUSY_MS || longestTurnMs >= BUSY_MS)
      this.#busyUntilMs = clock.monotonicMs() + PAUSE_MS;
  }

  async #whileBusy(): Promise<void> {
    const { clock } = this.#options;
    const leftMs = () => this.#busyUntilMs - clock.monotonicMs();
    for (; leftMs() > 0; this.#noteDelay()) await sleep(clock, leftMs(), this.#task.signal);
  }

  /** How far the scrub is behind its schedule. */
  get behindMs(): number {
    const nowMs = this.#options.clock.wallMs();
    return Math.max(0, Math.round(nowMs - (this.#doneMs ?? nowMs)));
  }

  #noteDelay(): void {
    this.#metrics.behind.set(this.behindMs / 1000);
  }

  async #load(): Promise<number | undefined> {
    const { disk, dataDirectory, logger } = this.#options;
    const path = `${dataDirectory}/${FILE}`;
    try {
      const text = await readTextIfThere(disk, path);
      if (text === undefined) return undefined;
      const { format, doneMs } = JSON.parse(text) as Partial<StoredPlace>;
      if (format === 1 && Number.isSafeInteger(doneMs)) return doneMs;
      throw new RingtideError("DISK_CORRUPT", `${path} has no timestamp, or its format is not 1`);
    } catch (error) {
      const { message } = asRingtideError(error);
      logger.warn("failed to load the scrub progress; continuing from the current time", { path, reason: message });
      return undefined;
    }
  }

  /** Saves the progress once per hour. A restart repeats the reads since the last save. */
  async #saveNowAndThen(): Promise<void> {
    this.#noteDelay();
    const { disk, clock, dataDirectory } = this.#options;
    if (clock.monotonicMs() < this.#nextSaveMs) return;
    const stored: StoredPlace = { format: 1, doneMs: this.#doneMs };
    await disk.replaceFile(`${dataDirectory}/${FILE}`, utf8Bytes(`${JSON.stringify(stored)}\n`));
    this.#nextSaveMs = clock.monotonicMs() + SAVE_MS;
  }

  close(): Promise<void> {
    return this.#task.close();
  }
}

/** Returns the first time after `afterMs` at which the file with this digest is due. */
function turnAfter(afterMs: number, digest: string, roundMs: number): number {
  const part = Number.parseInt(digest.slice(0, 8), 16) / 2 ** 32;
  const atMs = afterMs - (afterMs % roundMs) + Math.floor(part * roundMs);
  return atMs > afterMs ? atMs : atMs + roundMs;
}

function metricsIn(metrics: Metrics) {
  return {
    readBytes: metrics.counter({
      name: "ringtide_scrub_read_bytes_total",
      help: "Bytes that the scrub has read to detect damaged data files",
    }),
    damaged: metrics.counter({
      name: "ringtide_scrub_damaged_files_total",
      help: "Damaged data files that the scrub has found",
    }),
    behind: metrics.gauge({
      name: "ringtide_scrub_behind_seconds",
      help: "How far the scrub is behind its schedule; grows while it is paused",
    }),
  };
}
