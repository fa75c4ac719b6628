import { type ChildProcess, spawn } from "node:child_process";
import type { Duplex } from "node:stream";
import { fileURLToPath } from "node:url";
import type { Logger } from "@ringtide/common";
import { SqlError, SqlState } from "../base/errors.ts";
import { decodeFrames, encodeFrame, OUT_OF_MEMORY, PIPE_FD } from "./frames.ts";

export interface ChildOptions {
  /** Names the process in errors and in the log. */
  readonly name: string;
  readonly program: URL;
  readonly nodeFlags: readonly string[];
  /** The resident memory at which the process is killed. */
  readonly maxBytes: number;
  readonly outOfMemoryMessage: string;
  readonly logger: Logger;
}

const MAX_STDERR_LENGTH = 8192;

/** The gateway's handle on a child process. */
export class Child {
  /** Resolves when the process has ended, with the error for the statement that it was running. */
  readonly ended: Promise<SqlError>;
  readonly #process: ChildProcess;
  readonly #pipe: Duplex;
  readonly #messages: AsyncGenerator<unknown, void>;
  #stderr = "";

  constructor(options: ChildOptions) {
    const { name, program, nodeFlags, maxBytes, outOfMemoryMessage, logger } = options;
    const args = [...nodeFlags, fileURLToPath(program), String(process.pid), String(maxBytes)];
    // On Windows, the child of a gateway without a console would otherwise open a console window.
    this.#process = spawn(process.execPath, args, {
      env: {},
      windowsHide: true,
      stdio: ["ignore", "ignore", "pipe", "pipe"],
    });
    this.#process.on("error", (error) => logger.error(`${name} process failed`, { error: error.message }));
    if (this.#process.pid === undefined)
      throw new SqlError(SqlState.systemError, `could not start the ${name} process; see the gateway's log`);
    this.#process.stderr?.on("data", (bytes: Buffer) => {
      this.#stderr = (this.#stderr + bytes.toString()).slice(-MAX_STDERR_LENGTH);
    });
    this.#pipe = this.#process.stdio[PIPE_FD] as Duplex;
    // The pipe fails only if the process has ended, which `ended` reports.
    this.#pipe.on("error", () => undefined);
    this.#messages = decodeFrames(this.#pipe);
    this.#process.once("exit", () => this.#pipe.destroy());
    this.ended = new Promise((resolve) => {
      this.#process.once("close", (code, signal) => {
        const stderr = this.#stderr;
        const status = signal ?? `exit code ${code}`;
        if (!this.#process.killed) logger.warn(`${name} process ended unexpectedly`, { status, stderr });
        if (stderr.includes(OUT_OF_MEMORY)) resolve(new SqlError(SqlState.outOfMemory, outOfMemoryMessage));
        else resolve(new SqlError(SqlState.systemError, `the ${name} process ended unexpectedly (${status})`));
      });
    });
  }

  get isAlive(): boolean {
    return !this.#process.killed && !this.#pipe.destroyed;
  }

  send(message: unknown): void {
    this.#pipe.write(encodeFrame(message));
  }

  /** Sends a message and returns the process's next one. The caller may leave the promise unobserved for a while. */
  exchange<Response>(message: unknown): Promise<Response> {
    this.send(message);
    const response = this.#receive();
    response.catch(() => undefined);
    return response as Promise<Response>;
  }

  async #receive(): Promise<unknown> {
    const next = await this.#messages.next().catch(() => undefined);
    if (next === undefined || next.done === true) throw await this.ended;
    return next.value;
  }

  kill(): void {
    this.#process.kill("SIGKILL");
  }
}
