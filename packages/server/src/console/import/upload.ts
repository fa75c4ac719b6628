import { mkdir, open, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Place } from "@ringtide/bulk/csv";
import { asRingtideError, deferred, RingtideError } from "@ringtide/common";
import { diskError } from "@ringtide/common/node";
import type { ImportPreview, ImportState } from "@ringtide/proto";
import type { EndpointHost, Principal } from "@ringtide/session";
import { answerCall } from "./cluster-calls.ts";
import type { Job, Report } from "./messages.ts";
import { ImportThread } from "./thread.ts";

const MIB = 1024 * 1024;
/** A thread's heap may take half of `memory_budget_bytes`, in addition to it, within these bounds. */
const MIN_HEAP_BYTES = 256 * MIB;
const MAX_HEAP_BYTES = 1024 * MIB;

const STOPPED = {
  code: "REQUEST_INVALID",
  message: "the upload was stopped, or the file has changed: choose it again",
} as const;

interface UploadParts {
  readonly host: EndpointHost;
  readonly user: string;
  readonly directory: string;
  /** Runs `act` if the node has a thread to spare, and tells it how much it may unpack. */
  readonly withThread: (act: (freeBytes: number) => Promise<void>) => Promise<void>;
}

/** One uploaded file. Its steps run on the node, one at a time, and do not depend on the page that started them. */
export class Upload {
  readonly #parts: UploadParts;
  #state: ImportState;
  /** By the table's name, in the order of the import. */
  readonly #places = new Map<string, Place>();
  #hasFile = false;
  #stop = new AbortController();
  #step: Promise<void> = Promise.resolve();
  /** When a step last ended. */
  idleSinceMs: number;

  constructor(parts: UploadParts, file: Pick<ImportState, "id" | "name" | "sizeBytes" | "defaults">) {
    this.#parts = parts;
    this.idleSinceMs = parts.host.clock.monotonicMs();
    this.#state = {
      ...file,
      flags: [],
      step: "upload",
      isRunning: false,
      progress: undefined,
      notices: [],
      error: undefined,
      choices: {},
      lines: [],
      preview: undefined,
      written: undefined,
      mayHaveWrittenMore: false,
      result: undefined,
    };
  }

  get user(): string {
    return this.#parts.user;
  }

  get state(): ImportState {
    return this.#state;
  }

  /** The bytes of the file that have yet to reach the disk. */
  get pendingBytes(): number {
    const { step, sizeBytes, progress, error } = this.#state;
    return step === "upload" && error === undefined ? sizeBytes - (progress?.bytes ?? 0) : 0;
  }

  rejectsPathOf(table: number): string {
    return `${this.#rejectsPath}${table}`;
  }

  get #rejectsPath(): string {
    return join(this.#parts.directory, "rejected");
  }

  get #filePath(): string {
    return join(this.#parts.directory, "file");
  }

  /** Stores the file, and then starts its first preview. */
  async receive(principal: Principal, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    if (this.#state.step !== "upload" || this.#state.error !== undefined) throw refused("was already sent");
    this.#start("upload", (stop) => this.#store(chunks, stop));
    await this.#step;
    if (this.#hasFile) this.preview(principal, []);
  }

  preview(principal: Principal, flags: readonly string[]): void {
    if (!this.#hasFile || (this.#state.written?.rows ?? 0) > 0)
      throw refused("is incomplete, or already has stored rows");
    this.#start("preview", (stop) => this.#run("preview", principal, stop));
    this.#places.clear();
    this.#change({ flags, preview: undefined, written: undefined, mayHaveWrittenMore: false, result: undefined });
  }

  /** Imports what the last preview has shown, or continues to. Asking twice, as a double click does, is harmless. */
  import(principal: Principal): void {
    const { step, isRunning, preview, result } = this.#state;
    if (result !== undefined || (step === "import" && isRunning)) return;
    if (preview === undefined) throw refused("has no preview");
    this.#start("import", (stop) => this.#run("import", principal, stop));
  }

  /** Resolves when the running step has ended. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#step;
    const { step, error } = this.#state;
    // The file's request may never arrive.
    if (step === "upload" && !this.#hasFile && error === undefined) this.#change({ error: STOPPED });
  }

  async remove(): Promise<void> {
    await this.stop();
    // A complete upload starts its preview even if it was stopped at the last moment.
    this.#hasFile = false;
    await this.stop();
    await this.#delete(this.#parts.directory);
  }

  #change(change: Partial<ImportState>): void {
    this.#state = { ...this.#state, ...change };
  }

  #start(step: ImportState["step"], act: (stop: AbortSignal) => Promise<void>): void {
    const { host, user } = this.#parts;
    if (this.#state.isRunning) throw refused("is being read: stop that first");
    this.#stop = new AbortController();
    this.#change({ step, isRunning: true, progress: undefined, notices: [], error: undefined });
    const end = (error: RingtideError | undefined): void => {
      this.#change({ isRunning: false, error: error && { code: error.code, message: error.message } });
      this.idleSinceMs = host.clock.monotonicMs();
      const { name, written, result } = this.#state;
      const { tables: _, ...counts } = written ?? {};
      const fields = { user, file: name, ...counts, reason: error?.message };
      if (step === "import")
        host.logger.info(`console import ${result === undefined ? "stopped" : "finished"}`, fields);
      else if (error?.code === "INTERNAL") host.logger.warn(`console ${step} failed`, fields);
    };
    this.#step = act(this.#stop.signal).then(
      () => end(undefined),
      (thrown: unknown) => end(asRingtideError(thrown)),
    );
  }

  async #store(chunks: AsyncIterable<Uint8Array>, stop: AbortSignal): Promise<void> {
    const totalBytes = this.#state.sizeBytes;
    const failed = (error: unknown): never => {
      throw diskError("write", this.#filePath, error);
    };
    await mkdir(this.#parts.directory, { recursive: true, mode: 0o700 }).catch(failed);
    const file = await open(this.#filePath, "wx").catch(failed);
    let bytes = 0;
    try {
      for await (const chunk of until(stop, chunks)) {
        bytes += chunk.length;
        if (bytes > totalBytes) break;
        await file.appendFile(chunk).catch(failed);
        this.#change({ progress: { bytes, totalBytes, isWriting: false } });
      }
      if (bytes !== totalBytes || stop.aborted) throw new RingtideError(STOPPED.code, STOPPED.message);
      this.#hasFile = true;
    } finally {
      await file.close();
      if (!this.#hasFile) await this.#delete(this.#filePath);
    }
  }

  #run(step: Job["step"], principal: Principal, stop: AbortSignal): Promise<void> {
    const { host, directory, withThread } = this.#parts;
    const { clock, config } = host;
    return withThread(async (maxBytes) => {
      const scratch = { directory: join(directory, "unpacked"), maxBytes };
      await mkdir(scratch.directory, { recursive: true });
      if (stop.aborted) return;
      const { name, flags, defaults } = this.#state;
      const cluster = {
        precision: host.serving().cluster.record.precision,
        maxWriteBytes: config.raftLogBufferSize,
      };
      const paths = { storedAt: this.#filePath, rejectsPath: this.#rejectsPath, scratch };
      const thread = new ImportThread(
        { step, name, flags, defaults, cluster, places: this.#places, ...paths },
        {
          clock,
          heapLimitBytes: Math.max(MIN_HEAP_BYTES, Math.min(MAX_HEAP_BYTES, config.memoryBudgetBytes / 2)),
          answer: (call, signal) => answerCall(host, principal, call, signal),
          onReport: (report) => this.#onReport(report, principal),
        },
      );
      stop.addEventListener("abort", () => thread.stop());
      const error = await thread.ended;
      await this.#delete(scratch.directory);
      if (error !== undefined && this.#state.progress?.isWriting === true) this.#change({ mayHaveWrittenMore: true });
      if (error !== undefined) throw error;
      if ((this.#state.result?.stored ?? 0) > 0) await this.#delete(this.#filePath);
    });
  }

  #onReport(report: Report, principal: Principal): void {
    if (report.kind === "changed") {
      this.#change(report.change);
      if (report.change.preview !== undefined) this.#checkPrivileges(report.change.preview, principal);
      return;
    }
    this.#places.set(report.table, report.place);
    const tables = Array.from(this.#places.values(), ({ rows, rejected, empty }) => ({
      rows: rows - rejected - empty,
      rejected,
    }));
    const total = (name: "rows" | "rejected"): number => tables.reduce((sum, counts) => sum + counts[name], 0);
    // A continued import passes again through the tables that it has finished.
    const [last, { line } = report.place] = [...this.#places].findLast(([, place]) => place.line > 0) ?? [];
    const table = (this.#state.preview?.tables?.length ?? 0) > 1 ? last : undefined;
    this.#change({ written: { rows: total("rows"), rejected: total("rejected"), line, table, tables } });
  }

  #checkPrivileges({ series }: ImportPreview, principal: Principal): void {
    const { sessions } = this.#parts.host.serving();
    const forbidden = series.find(({ path }) => !sessions.mayInsert(principal, path));
    if (forbidden === undefined) return;
    const message = `user ${principal.name} needs the privilege INSERT_TIMESERIES on ${forbidden.path}: choose another device`;
    this.#change({ notices: [...this.#state.notices, message] });
  }

  async #delete(path: string): Promise<void> {
    await rm(path, { recursive: true, force: true }).catch((error: unknown) =>
      this.#parts.host.logger.warn("failed to remove an uploaded file", {
        path,
        reason: asRingtideError(error).message,
      }),
    );
  }
}

/** Ends at the signal, also while it waits for a chunk that never comes. */
async function* until(stop: AbortSignal, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const iterator = chunks[Symbol.asyncIterator]();
  let next = deferred<IteratorResult<Uint8Array, undefined>>();
  stop.addEventListener("abort", () => next.resolve({ done: true, value: undefined }));
  try {
    while (!stop.aborted) {
      next = deferred();
      iterator.next().then(next.resolve, next.reject);
      const { done, value } = await next.promise;
      if (done === true) return;
      yield value;
    }
  } finally {
    // An iterator that waits for a chunk returns only when the response has ended its request.
    if (!stop.aborted) await iterator.return?.();
  }
}

function refused(reason: string): RingtideError {
  return new RingtideError("REQUEST_INVALID", `the file ${reason}`);
}
