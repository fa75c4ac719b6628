import {
  asRingtideError,
  ByteRate,
  type Clock,
  type Disk,
  type GroupNumber,
  groupName,
  type Logger,
  type Metrics,
  RingtideError,
  readTextIfThere,
  sleep,
  utf8Bytes,
} from "@ringtide/common";
import { digestFile } from "@ringtide/tsfile";
import type { GroupReplica } from "../group/group-replica.ts";
import type { Replicas } from "../group/replicas.ts";
import type { NodeHealth } from "../health/node-health.ts";
import { findDamage, isKnownDamage } from "./file-check.ts";

interface ScrubOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly dataDirectory: string;
  /** The node reads each data file once in this time. 0: never. */
  readonly scrubRoundMs: number;
  readonly replicas: Replicas;
  readonly health: Pick<NodeHealth, "proof">;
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
/** A sync that takes longer, or a longer turn of the main loop, means that other work needs the machine. */
const BUSY_MS = 200;
/** Reading goes on once the machine was not busy for this long. */
const PAUSE_MS = 2000;
/** A small file is read within minutes, even if it is all that the node has. */
const SLOWEST_BYTES_PER_SECOND = 1024 * 1024;
/** Makes up for pauses: so many times the rate at which a round would take all of its time. */
const CATCH_UP = 2;

/**
 * Reads each data file once a round, and has those repaired that differ from the manifest. Disks lose bytes that nobody
 * reads, and a second loss may come before anybody does.
 *
 * Rounds have no beginning. The digest of a file says at which moment of a round its turn comes. Digests are spread
 * evenly, so the reads are too, whichever files come and go. All that the node has to remember is up to when all turns
 * are done.
 */
export class Scrub {
  readonly #options: ScrubOptions;
  readonly #metrics: ReturnType<typeof metricsIn>;
  readonly #abort = new AbortController();
  /** Wall time: the turns until then are done. Undefined before the first look. */
  #doneMs: number | undefined;
  #nextMs: number;
  #nextSaveMs = 0;
  #busyUntilMs = 0;
  #running: Promise<void> | undefined;

  constructor(options: ScrubOptions) {
    this.#options = options;
    this.#metrics = metricsIn(options.metrics);
    // A node that starts has other things to do.
    this.#nextMs = options.clock.monotonicMs() + LOOK_MS;
  }

  /** Called often. */
  tick(): void {
    const { clock, logger, scrubRoundMs } = this.#options;
    if (scrubRoundMs === 0) return;
    this.#noteWork();
    if (this.#running !== undefined || clock.monotonicMs() < this.#nextMs) return;
    this.#running = this.#look()
      .catch((error: unknown) => {
        if (this.#abort.signal.aborted) return;
        const { code, message } = asRingtideError(error);
        logger.warn("reading all data files goes on later", { code, reason: message });
      })
      .finally(() => {
        this.#running = undefined;
        this.#nextMs = clock.monotonicMs() + LOOK_MS;
      });
  }

  /** Reads the files whose turn has come. */
  async #look(): Promise<void> {
    const { clock, scrubRoundMs } = this.#options;
    this.#doneMs ??= (await this.#load()) ?? Math.floor(clock.wallMs());
    await this.#whileBusy();
    const nowMs = Math.floor(clock.wallMs());
    // The node may have been away for longer than a round, or its clock was ahead.
    this.#doneMs = Math.min(Math.max(this.#doneMs, nowMs - scrubRoundMs), nowMs);
    const { turns, totalBytes } = this.#turns(this.#doneMs, nowMs);
    const evenBytesPerSecond = totalBytes / (scrubRoundMs / 1000);
    const rate = new ByteRate(clock, Math.max(SLOWEST_BYTES_PER_SECOND, CATCH_UP * evenBytesPerSecond));
    for (const [i, turn] of turns.entries()) {
      await this.#read(turn, rate);
      // Several files may have one turn: it is done after the last of them.
      this.#doneMs = (turns[i + 1]?.atMs ?? nowMs) - 1;
      await this.#saveNowAndThen();
    }
    this.#doneMs = nowMs;
    await this.#saveNowAndThen();
  }

  /** The turns after `doneMs`, until `nowMs`, in their order. */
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
      this.#abort.signal.throwIfAborted();
      const { code, message } = asRingtideError(error);
      // The replica was closed, or gets a new state. Its files have their next turn.
      if (code === "SHUTTING_DOWN") return;
      logger.warn("a data file could not be checked", { code, group: groupName(group), file: name, reason: message });
    }
  }

  async #check(replica: GroupReplica, name: string, rate: ByteRate): Promise<void> {
    if (isKnownDamage(replica, name)) return;
    const { signal } = this.#abort;
    const pause = async (bytes: number) => {
      this.#metrics.readBytes.add(bytes);
      await rate.passed(bytes, signal);
      await this.#whileBusy();
    };
    const digestOf = async (path: string) => (await digestFile(this.#options.disk, path, pause)).digest;
    if (await findDamage(replica, name, digestOf, signal)) this.#metrics.damaged.add(1);
  }

  /** Looks whether disks and main loop have time for this, and the disks have room for a repair. */
  #noteWork(): void {
    const { clock, health } = this.#options;
    const { oldestPendingSyncMs, longestTurnMs, diskLevel } = health.proof();
    if (diskLevel > 0 || oldestPendingSyncMs >= BUSY_MS || longestTurnMs >= BUSY_MS)
      this.#busyUntilMs = clock.monotonicMs() + PAUSE_MS;
  }

  async #whileBusy(): Promise<void> {
    const { clock } = this.#options;
    const leftMs = () => this.#busyUntilMs - clock.monotonicMs();
    for (; leftMs() > 0; this.#noteDelay()) await sleep(clock, leftMs(), this.#abort.signal);
  }

  /** How long ago all files had been read whose turn had come. */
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
      throw new RingtideError("DISK_CORRUPT", `${path} has no time, or another format than 1`);
    } catch (error) {
      const { message } = asRingtideError(error);
      logger.warn("it is not known which data files were checked: each has its next turn", { path, reason: message });
      return undefined;
    }
  }

  /** A restart repeats what was read since the last time. */
  async #saveNowAndThen(): Promise<void> {
    this.#noteDelay();
    const { disk, clock, dataDirectory } = this.#options;
    if (clock.monotonicMs() < this.#nextSaveMs) return;
    const stored: StoredPlace = { format: 1, doneMs: this.#doneMs };
    await disk.replaceFile(`${dataDirectory}/${FILE}`, utf8Bytes(`${JSON.stringify(stored)}\n`));
    this.#nextSaveMs = clock.monotonicMs() + SAVE_MS;
  }

  async close(): Promise<void> {
    this.#abort.abort(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
    await this.#running;
  }
}

/** When the turn of the file with this digest comes after `afterMs`. */
function turnAfter(afterMs: number, digest: string, roundMs: number): number {
  const part = Number.parseInt(digest.slice(0, 8), 16) / 2 ** 32;
  const atMs = afterMs - (afterMs % roundMs) + Math.floor(part * roundMs);
  return atMs > afterMs ? atMs : atMs + roundMs;
}

function metricsIn(metrics: Metrics) {
  return {
    readBytes: metrics.counter({
      name: "ringtide_scrub_read_bytes_total",
      help: "Size of what the node has read to find damaged data files before anybody needs them",
    }),
    damaged: metrics.counter({
      name: "ringtide_scrub_damaged_files_total",
      help: "Damaged data files that the node has found so",
    }),
    behind: metrics.gauge({
      name: "ringtide_scrub_behind_seconds",
      help: "How long ago the node had read all data files whose turn had come; grows while it pauses",
    }),
  };
}
