import { rm, statfs } from "node:fs/promises";
import { join } from "node:path";
import { deviceForFile } from "@ringtide/bulk";
import { asRingtideError, bytesText, RingtideError, type Timer } from "@ringtide/common";
import type { ImportBeginning } from "@ringtide/proto";
import type { EndpointHost } from "@ringtide/session";
import { Upload } from "./upload.ts";

const MAX_FILE_BYTES = 2 * 1024 ** 3;
/** A user's further upload replaces their oldest idle one. */
const MAX_PER_USER = 2;
const MAX_IN_ALL = 8;
const MAX_THREADS = 2;
const IDLE_MS = 3_600_000;
const SWEEP_MS = 60_000;
const ID_BYTES = 16;

/** The files that the console's users have uploaded to this node. None outlives the process. */
export class Uploads {
  readonly #host: EndpointHost;
  readonly #dataDirectory: string;
  readonly #directory: string;
  readonly #uploads = new Map<string, Upload>();
  /** The users who have a running thread. Each gets one, so that no user can take them all. */
  readonly #readers = new Set<string>();
  #sweep: Timer | undefined;
  #isClosed = false;

  constructor(host: EndpointHost, dataDirectory: string) {
    this.#host = host;
    this.#dataDirectory = dataDirectory;
    this.#directory = join(dataDirectory, "console-uploads");
  }

  /** Removes what a crash has left. */
  async open(): Promise<void> {
    await rm(this.#directory, { recursive: true, force: true }).catch((error: unknown) =>
      this.#host.logger.warn("failed to remove old uploads", { reason: asRingtideError(error).message }),
    );
  }

  /** Stops the imports, and removes all files. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#sweep?.cancel();
    await Promise.all(Array.from(this.#uploads.values(), (upload) => this.remove(upload)));
  }

  /** Reserves room for a file. By default, it goes to a device below `parent` that is named after it. */
  async begin(
    user: string,
    { name, sizeBytes, zone }: ImportBeginning,
    parent: string,
    id: string = this.#newId(),
  ): Promise<Upload> {
    if (sizeBytes > MAX_FILE_BYTES)
      throw new RingtideError(
        "TABLET_TOO_LARGE",
        `the console takes files of up to ${bytesText(MAX_FILE_BYTES)}: import this one with import-csv.sh`,
      );
    const own = this.#of(user);
    const oldest = own.length >= MAX_PER_USER ? own.find(({ state }) => !state.isRunning) : undefined;
    if (oldest !== undefined) await this.remove(oldest);
    const diskBytes = await this.#diskBytes();
    if (this.#isClosed) throw new RingtideError("SHUTTING_DOWN", "this node is stopping");
    if (this.#of(user).length >= MAX_PER_USER || this.#uploads.size >= MAX_IN_ALL)
      throw new RingtideError(
        "OVERLOADED",
        "this node holds too many uploaded files: retry later, or use another node",
      );
    if (sizeBytes > diskBytes - this.#pendingBytes)
      throw new RingtideError(
        "DISK_FULL",
        "this file would leave the node less free space than disk_low_water_bytes: import it with import-csv.sh",
      );
    if (this.#uploads.has(id)) throw new RingtideError("REQUEST_INVALID", "the file was already sent");
    const upload = new Upload(
      {
        host: this.#host,
        user,
        directory: join(this.#directory, id),
        withThread: (act) => this.#withThread(user, act),
      },
      { id, name, sizeBytes, defaults: { into: deviceForFile(parent, name), zone } },
    );
    this.#uploads.set(id, upload);
    this.#sweepLater();
    return upload;
  }

  #newId(): string {
    return Buffer.from(this.#host.random.bytes(ID_BYTES)).toString("hex");
  }

  /** Returns undefined also for the upload of another user. */
  find(user: string, id: string): Upload | undefined {
    const upload = this.#uploads.get(id);
    return upload?.user === user ? upload : undefined;
  }

  async remove(upload: Upload): Promise<void> {
    this.#uploads.delete(upload.state.id);
    await upload.remove();
  }

  #of(user: string): readonly Upload[] {
    return [...this.#uploads.values()].filter((upload) => upload.user === user);
  }

  get #pendingBytes(): number {
    return this.#uploads.values().reduce((sum, upload) => sum + upload.pendingBytes, 0);
  }

  /** Returns the free space above the level at which the node rejects inserts. */
  async #diskBytes(): Promise<number> {
    const { bavail, bsize } = await statfs(this.#dataDirectory);
    return bavail * bsize - this.#host.config.diskLowWaterBytes;
  }

  async #withThread(user: string, act: (freeBytes: number) => Promise<void>): Promise<void> {
    if (this.#readers.has(user))
      throw new RingtideError(
        "OVERLOADED",
        `this node is already reading a file of user ${user}: wait for it, or stop it`,
      );
    if (this.#readers.size >= MAX_THREADS)
      throw new RingtideError("OVERLOADED", `this node is already reading ${MAX_THREADS} files: retry later`);
    this.#readers.add(user);
    try {
      await act(Math.max(0, (await this.#diskBytes()) - this.#pendingBytes) / MAX_THREADS);
    } finally {
      this.#readers.delete(user);
    }
  }

  #sweepLater(): void {
    const { clock } = this.#host;
    this.#sweep ??= clock.setTimer(SWEEP_MS, () => {
      this.#sweep = undefined;
      for (const upload of this.#uploads.values())
        if (!upload.state.isRunning && clock.monotonicMs() - upload.idleSinceMs >= IDLE_MS) void this.remove(upload);
      if (this.#uploads.size > 0) this.#sweepLater();
    });
  }
}
