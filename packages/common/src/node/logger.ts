import { closeSync, constants, fstatSync, openSync, readlinkSync, statSync, write, writeSync } from "node:fs";
import { Socket } from "node:net";
import { type Logger as Pino, pino } from "pino";
import { RingtideError } from "../errors.ts";
import type { LogFields, Logger } from "../ports/index.ts";
import { printable } from "../printable.ts";
import { withoutTokens } from "../privileges.ts";
import { diskError, hasErrno } from "./disk-errors.ts";
import { hasNonBlockingDescriptors, hasProcFileSystem } from "./platform/files.ts";

/** How often the logger checks whether its file was renamed. */
const CHECK_MS = 1000;
/** Log lines quote statements, so the file must not be world-readable. */
const FILE_MODE = 0o640;

/**
 * A log file that tools such as logrotate may rename. They need not signal this process: it notices the rename and
 * writes later lines to a new file.
 */
class RotatedFile {
  readonly #path: string;
  /** The caller's descriptor, which this class must not close. */
  readonly #given: number;
  #fd: number;
  #checkedMs = performance.now();

  private constructor(path: string, fd: number) {
    this.#path = path;
    this.#given = fd;
    this.#fd = fd;
  }

  /** Returns undefined if the descriptor is not a regular file or its path cannot be determined. */
  static of(fd: number): RotatedFile | undefined {
    if (!hasProcFileSystem() || !fstatSync(fd).isFile()) return undefined;
    try {
      return new RotatedFile(readlinkSync(`/proc/self/fd/${fd}`), fd);
    } catch {
      return undefined;
    }
  }

  /**
   * The descriptor to write to. Call this only while nothing is being written, because the old descriptor may be
   * closed.
   */
  current(): number {
    if (performance.now() - this.#checkedMs < CHECK_MS) return this.#fd;
    this.#checkedMs = performance.now();
    try {
      if (this.#isInPlace()) return this.#fd;
      const fd = openSync(this.#path, "a", FILE_MODE);
      if (this.#fd !== this.#given) closeSync(this.#fd);
      this.#fd = fd;
    } catch {
      // This process cannot access the path or create the file. Keep writing to the renamed file.
    }
    return this.#fd;
  }

  #isInPlace(): boolean {
    const { dev, ino } = fstatSync(this.#fd);
    const there = statSync(this.#path, { throwIfNoEntry: false });
    return there?.ino === ino && there.dev === dev;
  }
}

/**
 * The maximum bytes buffered for a blocked destination. Further lines are dropped, because a node must never block on
 * logging.
 */
const MAX_WAITING_BYTES = 8 * 1024 * 1024;
/** Bytes count as waiting until their write returns. Small writes keep that count close to what really waits. */
const WRITE_BYTES = 256 * 1024;
/** The pause after a failed write. */
const RETRY_MS = 100;
/** The pause while the reader of the destination is slow. */
const POLL_MS = 10;
/** How long the process waits for a slow reader at exit or after a fatal line. */
const LAST_WAIT_MS = 1000;

/** The destinations that still have lines when the process ends. */
const unfinished = new Set<LogDestination>();
let hasExitHandler = false;

function finishAll(): void {
  for (const destination of unfinished) destination.flush();
}

/** Writes lines to a file or pipe, in order. While the destination is blocked, lines are buffered up to a limit. */
class LogDestination {
  #fd: number;
  readonly #file: RotatedFile | undefined;
  readonly #sync: boolean;
  readonly #onLost: (lines: number) => void;
  #lines: string[] = [];
  #linesLength = 0;
  /** The bytes that come before `#lines`, in parts of about WRITE_BYTES. */
  readonly #parts: Uint8Array[] = [];
  #partsLength = 0;
  #bytesUnderWay = 0;
  #retry: NodeJS.Timeout | undefined;
  #lost = 0;
  /** True if the reader accepted nothing within LAST_WAIT_MS, and nothing since. */
  #gaveUp = false;

  /**
   * `sync`: each line is written before `write` returns. `onLost` is called with the number of lost lines, before the
   * next line that is not lost, or when all waiting lines are written.
   */
  constructor(fd: number, sync: boolean, onLost: (lines: number) => void) {
    this.#fd = withoutBlocking(fd);
    this.#file = RotatedFile.of(fd);
    this.#sync = sync;
    this.#onLost = onLost;
    if (!hasExitHandler) process.on("exit", finishAll);
    hasExitHandler = true;
  }

  write(json: string): void {
    // JSON may contain characters that some readers treat as line breaks, and terminals as control sequences.
    // A client can send its token in any field, such as the user name or a statement.
    const line = `${printable(withoutTokens(json.slice(0, -1)))}\n`;
    const waiting = this.#linesLength + this.#partsLength + this.#bytesUnderWay;
    // After dropping lines, halve the limit. Otherwise written and dropped lines would alternate.
    if (waiting + line.length > (this.#lost > 0 ? MAX_WAITING_BYTES / 2 : MAX_WAITING_BYTES)) {
      this.#lost++;
      return;
    }
    this.#reportLoss();
    this.#lines.push(line);
    this.#linesLength += line.length;
    unfinished.add(this);
    if (this.#retry !== undefined) return;
    if (this.#sync) this.#flush(0);
    // Writes in a microtask, so that lines of the same moment are written together. `flush` still finds them here.
    else queueMicrotask(() => this.#begin());
  }

  /**
   * Writes all waiting lines before it returns, if possible. Only lines that are just being written in the background
   * may come after them.
   */
  flush(): void {
    this.#flush(this.#gaveUp ? 0 : LAST_WAIT_MS);
    this.#gaveUp = this.#parts.length > 0;
  }

  #flush(maxWaitMs: number): void {
    this.#gather();
    this.#followRename();
    for (let part = this.#take(); part !== undefined; part = this.#take()) {
      const left = writeNow(this.#fd, part, maxWaitMs);
      if (left.length === 0) continue;
      this.#putBack(left);
      this.#tryAfter(POLL_MS);
      return;
    }
    if (this.#bytesUnderWay === 0) unfinished.delete(this);
  }

  #reportLoss(): void {
    const lines = this.#lost;
    this.#lost = 0;
    if (lines > 0) this.#onLost(lines);
  }

  #take(): Uint8Array | undefined {
    const part = this.#parts.shift();
    this.#partsLength -= part?.length ?? 0;
    return part;
  }

  #putBack(part: Uint8Array): void {
    this.#parts.unshift(part);
    this.#partsLength += part.length;
  }

  /** Switches to a new file if the old one was renamed. */
  #followRename(): void {
    if (this.#file !== undefined && this.#bytesUnderWay === 0) this.#fd = this.#file.current();
  }

  #gather(): void {
    const lines = Buffer.from(this.#lines.join(""));
    for (let start = 0, end = 0; start < lines.length; start = end) {
      // A part ends with a line, because the file may be rotated between two parts.
      end = lines.indexOf("\n", start + WRITE_BYTES) + 1 || lines.length;
      this.#parts.push(lines.subarray(start, end));
    }
    this.#partsLength += lines.length;
    this.#lines = [];
    this.#linesLength = 0;
  }

  #begin(): void {
    if (this.#bytesUnderWay > 0) return;
    if (this.#parts.length === 0) this.#gather();
    const part = this.#take();
    if (part === undefined) {
      unfinished.delete(this);
      this.#reportLoss();
      return;
    }
    this.#followRename();
    this.#bytesUnderWay = part.length;
    write(this.#fd, part, (error, written) => {
      this.#bytesUnderWay = 0;
      const left = part.subarray(error === null ? written : 0);
      if (left.length > 0) this.#putBack(left);
      if (error !== null) {
        this.#tryAfter(error.code === "EAGAIN" ? POLL_MS : RETRY_MS);
        return;
      }
      this.#gaveUp = false;
      this.#begin();
    });
  }

  #tryAfter(delayMs: number): void {
    this.#retry ??= setTimeout(() => {
      this.#retry = undefined;
      this.#begin();
    }, delayMs).unref();
  }
}

/**
 * Returns a non-blocking descriptor. When the reader of a pipe, socket or terminal pauses, a blocking write stalls its
 * thread, and a process cannot exit while a thread is blocked. Other processes may share the descriptor, so this opens
 * a new one if the system allows it.
 */
function withoutBlocking(fd: number): number {
  if (!hasNonBlockingDescriptors()) return fd;
  const kind = fstatSync(fd);
  if (kind.isSocket()) new Socket({ fd, readable: false }).unref(); // creating it sets the flag
  if (!kind.isFIFO() && !kind.isCharacterDevice()) return fd;
  try {
    return openSync(`/proc/self/fd/${fd}`, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
  } catch {
    return fd; // without /proc, or for another user's pipe, writes may block
  }
}

/** Writes until the destination fails, or accepts nothing for `maxWaitMs`. Returns the rest. */
function writeNow(fd: number, bytes: Uint8Array, maxWaitMs: number): Uint8Array {
  let left = bytes;
  let idleMs = 0;
  while (left.length > 0) {
    try {
      left = left.subarray(writeSync(fd, left));
      idleMs = 0;
    } catch (error) {
      if (!hasErrno(error, "EAGAIN") || idleMs >= maxWaitMs) break;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
      idleMs += POLL_MS;
    }
  }
  return left;
}

export type LogLevel = "debug" | "info" | "warn" | "error" | "fatal";

export interface LoggerOptions {
  readonly level: LogLevel;
  /** `stdout`, `stderr`, or the path of a file. Lines are appended to that file. */
  readonly destination: string;
  /**
   * Each line is written before the call returns. Otherwise lines are written in the background, and when the process
   * ends.
   */
  readonly sync: boolean;
}

/** A logger whose minimum level can be changed, which also affects its children. */
export interface LeveledLogger extends Logger {
  setLevel(level: LogLevel): void;
}

const LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error", "fatal"];

/**
 * Creates a logger that writes JSON lines with level, time (ISO), message and fields. An error in a field is written
 * with its code, message and stack.
 */
export function createLogger(options: LoggerOptions): LeveledLogger {
  // Opens the destination now. A destination that is still being opened would lose a fatal line.
  const fd = openDestination(options.destination);
  const destination = new LogDestination(fd, options.sync, (lines) =>
    log.warn({ lines }, "log lines dropped: the log destination was not writable"),
  );
  const settings = {
    level: "debug",
    base: null,
    messageKey: "message",
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }), log: describeErrors },
  };
  const log = pino(settings, destination);
  let lowest = LEVELS.indexOf(options.level);
  return {
    ...wrap(log, destination, (level) => LEVELS.indexOf(level) >= lowest),
    setLevel(level) {
      lowest = LEVELS.indexOf(level);
    },
  };
}

function openDestination(destination: string): number {
  if (destination === "stdout") return 1;
  if (destination === "stderr") return 2;
  try {
    return openSync(destination, "a", FILE_MODE);
  } catch (error) {
    throw diskError("open", destination, error);
  }
}

function describeErrors(fields: object): Record<string, unknown> {
  const described: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(fields)) described[key] = value instanceof Error ? describe(value) : value;
  return described;
}

function describe(error: Error): Record<string, unknown> {
  return {
    ...(error instanceof RingtideError && { code: error.code, details: error.details }),
    message: error.message,
    stack: error.stack,
    ...(error.cause !== undefined && { cause: error.cause instanceof Error ? describe(error.cause) : error.cause }),
  };
}

/**
 * The process may end right after a fatal line. So that line, and all lines before it, are written when the call
 * returns.
 */
function wrap(target: Pino, destination: LogDestination, isWritten: (level: LogLevel) => boolean): Logger {
  const at =
    (level: Exclude<LogLevel, "fatal">) =>
    (message: string, fields: LogFields = {}): void => {
      if (isWritten(level)) target[level](fields, message);
    };
  return {
    debug: at("debug"),
    info: at("info"),
    warn: at("warn"),
    error: at("error"),
    fatal(message, fields: LogFields = {}) {
      destination.flush(); // frees buffer space for the line
      target.fatal(fields, message);
      destination.flush();
    },
    child: (fields) => wrap(target.child({ ...fields }), destination, isWritten),
  };
}
