import { execFileSync } from "node:child_process";
import type { ColumnBatch } from "@ringtide/tsfile";
import type { CaseName, Question } from "../query-cases.ts";
import type { ServerProcesses } from "../server-processes.ts";

/** Describes a system that Ringtide can be compared with. */
export interface Peer {
  /** The name in `--peers`. */
  readonly name: string;
  readonly title: string;
  /** How to install it. */
  readonly install: string;
  /** Where a write is stored by the time it is acknowledged. */
  readonly acknowledged: string;
  /** Returns undefined if the system is not installed. */
  version(): string | undefined;
}

/** A time-series database. It keeps its data and its log in `directory`. */
export interface DatabasePeer extends Peer {
  /** Tablets per request, tuned for each peer. */
  readonly tabletsPerRequest: number;
  start(directory: string, processes: ServerProcesses): Promise<Database>;
}

/** The half-open range [fromMs, toMs). */
export interface TimeRange {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A running database that accepts line protocol and queries over HTTP. */
export interface Database {
  /** Has everything that the database stores, but not its configuration or its text log. */
  readonly dataDirectory: string;
  /** Its HTTP port on 127.0.0.1. */
  readonly port: number;
  /** Timestamps are nanoseconds, unless `precision` is given. */
  write(lines: Buffer, precision?: "ms"): Promise<void>;
  /** Returns the response to a GET request. */
  get(path: string): Promise<string>;
  /** Waits until all acknowledged points are visible to queries. */
  untilReadable(): Promise<void>;
  /** Waits until all points are in the data files from which later queries read. */
  untilInFiles(): Promise<void>;
  countPoints(measurement: string, range: TimeRange): Promise<number>;
  /** Whether the database supports this query. */
  knows(name: CaseName): boolean;
  /**
   * Resolves when the response is decoded. The returned function converts it to our result format, so that the same
   * check applies without the conversion being timed.
   */
  ask(name: CaseName, question: Question): Promise<() => ColumnBatch[]>;
  close(): void;
}

/** Returns a command's stdout, or undefined if it is not installed or fails. */
export function outputOf(command: string, ...args: readonly string[]): string | undefined {
  try {
    return execFileSync(command, args, { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] });
  } catch {
    return undefined;
  }
}
