import {
  asRingtideError,
  Exclusive,
  type Logger,
  META_GROUP,
  RingtideError,
  readSealedJson,
  sealedJson,
  sleep,
} from "@ringtide/common";
import type { Snapshots } from "../snapshot/snapshots.ts";
import { isKnownDamage } from "./file-check.ts";
import type { Damage, Finding, Job, JobPart, JobState, Place, Work } from "./job.ts";
import { type ReadingParts, readAgain, readAll, untilRepaired } from "./reading.ts";
import type { RepairRate } from "./repair-rate.ts";
import { expectNext, type ReplacingParts, replaceAll, untilAgreed } from "./replacing.ts";

export interface OwnPartParts extends ReadingParts, ReplacingParts {
  readonly snapshots: ReplacingParts["snapshots"] & Pick<Snapshots, "keepState">;
  readonly repairRate: Pick<RepairRate, "limit">;
  readonly logger: Logger;
  readonly dataDirectory: string;
}

/** The content of `job.json`. */
interface StoredPart {
  readonly format: 1;
  readonly job: Job;
  readonly state: JobState;
  readonly isEnded?: boolean;
  readonly through?: Place;
  readonly doneBytes: number;
  readonly found: readonly Finding[];
}

const FILE = "job.json";
/** After a crash, the work since the last save is repeated. */
const SAVE_MS = 1000;
const RETRY_MS = 5000;

/** Runs this node's part of the last job. Progress is stored on disk, so the job resumes after a restart. */
export class OwnPart {
  readonly #parts: OwnPartParts;
  #stored: StoredPart | undefined;
  #nextSaveMs = 0;
  readonly #orders = new Exclusive();
  #abort = new AbortController();
  #running: Promise<void> | undefined;
  #leftBytes = 0;
  #begunBytes = 0;
  #waitsFor: string | undefined;
  /** The recheck after startup. Until it finishes, it is unknown whether the damaged files are repaired. */
  #lookingAgain: Promise<void> | undefined;
  /** When the work began or resumed, and the bytes done before that. */
  #begun = { atMs: 0, doneBytes: 0 };
  /** When the last position was completed. */
  #passedMs = 0;

  constructor(parts: OwnPartParts) {
    this.#parts = parts;
  }

  async load(): Promise<void> {
    const { disk, logger } = this.#parts;
    try {
      const stored = (await readSealedJson(disk, this.#path)) as StoredPart | undefined;
      if (stored !== undefined && stored.format !== 1)
        throw new RingtideError("FORMAT_UNKNOWN", `${this.#path} has format ${String(stored.format)}`);
      if (stored !== undefined)
        // This restart has repaired the store and the log.
        this.#stored = {
          ...stored,
          found: stored.found.map((one) => (one.what === "file" ? one : { ...one, isMended: true })),
        };
      const { job, state, through } = this.#stored ?? {};
      if (job?.kind === "full" && state === "runs" && job.nodes.includes(this.#parts.self))
        expectNext({ job, through }, this.#parts);
      this.#lookingAgain = this.#lookAgain(this.#abort.signal).finally(() => {
        this.#lookingAgain = undefined;
      });
    } catch (error) {
      logger.warn("failed to load the last job; start it again", { path: this.#path, reason: String(error) });
    }
  }

  /** Rechecks the damaged files: their marks are lost in a restart, and unmarked files are not repaired. */
  async #lookAgain(signal: AbortSignal): Promise<void> {
    try {
      await readAgain(this.#stored?.found ?? [], this.#parts, signal);
    } catch (error) {
      const { code, message } = asRingtideError(error);
      this.#parts.logger.warn("failed to recheck damaged files", { code, reason: message });
    }
  }

  get #path(): string {
    return `${this.#parts.dataDirectory}/${FILE}`;
  }

  /** Undefined if this node knows of no job. */
  get now(): JobPart | undefined {
    if (this.#stored === undefined) return undefined;
    const { job, state, isEnded = false, found } = this.#stored;
    const doneBytes = this.#stored.doneBytes + this.#begunBytes;
    const untilMs = state === "runs" ? this.#parts.clock.monotonicMs() : this.#passedMs;
    const ms = untilMs - this.#begun.atMs;
    return {
      ...{ job, state, isEnded, doneBytes },
      leftBytes: this.#leftBytes,
      bytesPerSecond: Math.round(((doneBytes - this.#begun.doneBytes) / Math.max(1, ms)) * 1000),
      damages: found.map((finding) => this.#presentState(finding)),
      ...(this.#waitsFor !== undefined && { waitsFor: this.#waitsFor }),
    };
  }

  #presentState(finding: Finding): Damage {
    const { replicas, fileRepair } = this.#parts;
    const { what, group = META_GROUP, text, isMended = false } = finding;
    if (what !== "file") return { ...finding, isMended };
    const replica = replicas.get(group);
    if (this.#lookingAgain !== undefined) return { ...finding, isMended: false };
    // A replica that has moved to another node has left no file here.
    if (replica === undefined || !isKnownDamage(replica, text)) return { ...finding, isMended: true };
    const trouble = fileRepair.troubleWith(text)?.message;
    return { ...finding, isMended: false, ...(trouble !== undefined && { trouble }) };
  }

  /** Joins a job, replacing the previous one. Throws JOB_RUNNING if that one is still running. */
  begin(job: Job): Promise<void> {
    return this.#orders.run(async () => {
      const before = this.#stored;
      if (before?.job.id === job.id) return;
      if (before?.state === "runs") throw jobRunning(before.job);
      await this.#save({ format: 1, job, state: "runs", doneBytes: 0, found: [] });
      this.resume();
    });
  }

  /** Starts or resumes the work in the background. */
  resume(): void {
    if (this.#running !== undefined || this.#stored?.state !== "runs" || this.#abort.signal.aborted) return;
    const { clock } = this.#parts;
    this.#begun = { atMs: clock.monotonicMs(), doneBytes: this.#stored.doneBytes };
    this.#running = this.#work(this.#abort.signal).finally(() => {
      this.#running = undefined;
    });
  }

  /** Stops the job. If this part has already finished, the stop is still recorded for nodes that are down. */
  stop(id: string): Promise<void> {
    return this.#orders.run(async () => {
      if (this.#stored?.job.id !== id || this.#stored.isEnded === true) return;
      if (this.#stored.state === "runs") {
        await this.#end(new RingtideError("QUERY_CANCELLED", "the job was stopped"));
        this.#abort = new AbortController();
        for (const { raft } of this.#parts.replicas) this.#parts.snapshots.keepState(raft.group);
      }
      // The job may have just finished on its own.
      const state = this.#stored.state === "runs" ? "stopped" : this.#stored.state;
      await this.#save({ ...this.#stored, state, isEnded: true });
    });
  }

  async #work(signal: AbortSignal): Promise<void> {
    const { clock, logger, repairRate } = this.#parts;
    while (!signal.aborted) {
      try {
        await this.#steps(signal);
        return;
      } catch (error) {
        if (signal.aborted) return;
        const { code, message } = asRingtideError(error);
        logger.warn("job failed; retrying", { code, reason: message });
        this.#waitsFor = message;
        await sleep(clock, RETRY_MS, signal).catch(() => undefined);
      } finally {
        repairRate.limit(undefined);
      }
    }
  }

  async #steps(signal: AbortSignal): Promise<void> {
    await this.#lookingAgain;
    const stored = this.#stored;
    if (stored === undefined) return;
    const { job, through } = stored;
    const work: Work = {
      ...{ job, signal, through },
      left: (bytes, begunBytes = 0) => {
        this.#leftBytes = bytes;
        this.#begunBytes = begunBytes;
      },
      waitsFor: (reason) => {
        this.#waitsFor = reason;
      },
      passed: (place, doneBytes, found) => this.#passed(place, doneBytes, found),
    };
    work.waitsFor(undefined);
    this.#parts.repairRate.limit(job.bytesPerSecond);
    if (job.nodes.includes(this.#parts.self)) {
      if (job.kind === "full") await replaceAll(work, this.#parts);
      else await readAll(work, this.#parts);
      if (job.kind === "partial") {
        await untilRepaired(work, this.#parts);
        await untilAgreed(work, this.#parts);
      }
    }
    signal.throwIfAborted();
    work.waitsFor(undefined);
    await this.#save({ ...(this.#stored ?? stored), state: "done" });
  }

  async #passed(through: Place, doneBytes: number, found: Finding | undefined): Promise<void> {
    const before = this.#stored;
    if (before === undefined) return;
    this.#begunBytes = 0;
    this.#passedMs = this.#parts.clock.monotonicMs();
    this.#stored = {
      ...before,
      through,
      doneBytes: before.doneBytes + doneBytes,
      found: found === undefined ? before.found : [...before.found, found],
    };
    if (found !== undefined || this.#passedMs >= this.#nextSaveMs) await this.#save(this.#stored);
  }

  async #save(stored: StoredPart): Promise<void> {
    const { disk, clock } = this.#parts;
    await disk.replaceFile(this.#path, sealedJson(stored));
    this.#stored = stored;
    this.#nextSaveMs = clock.monotonicMs() + SAVE_MS;
  }

  async #end(reason: RingtideError): Promise<void> {
    this.#abort.abort(reason);
    await this.#lookingAgain;
    await this.#running;
  }

  /** The job resumes at the next start. */
  close(): Promise<void> {
    return this.#end(new RingtideError("SHUTTING_DOWN", "the node is stopping"));
  }
}

export function jobRunning({ kind, sinceMs }: Job): RingtideError {
  const what = { verify: "verify --deep", partial: "repair", full: "repair --full" }[kind];
  return new RingtideError(
    "JOB_RUNNING",
    `nodetool ${what} has been running since ${new Date(sinceMs).toISOString()}: wait for it, or stop it with nodetool repair --stop`,
  );
}
