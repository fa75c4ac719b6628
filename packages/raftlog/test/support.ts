import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type Clock,
  type Disk,
  type DiskFile,
  type GroupNumber,
  type LogFields,
  type Logger,
  nullLogger,
  type Timer,
  wrapFile,
} from "@ringtide/common";
import { createMetrics } from "@ringtide/common/node";
import { type Entry, EntryKind } from "@ringtide/raft";
import { onTestFinished } from "vitest";
import { unsyncedDisk } from "../../../test/support/unsynced-disk.ts";
import { RaftLog, type RaftLogOptions } from "../src/index.ts";

/** A directory that is removed after the test. */
export async function freshDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "raftlog-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return join(directory, "log");
}

/** The files of a directory by name. */
export type Files = ReadonlyMap<string, Uint8Array>;

export async function filesOf(directory: string): Promise<Files> {
  const names = await readdir(directory);
  return new Map(
    await Promise.all(
      names.map(async (name) => [name, new Uint8Array(await readFile(join(directory, name)))] as const),
    ),
  );
}

export function fileIn(files: Files, name: string): Uint8Array {
  const found = files.get(name);
  if (found === undefined) throw new Error(`no ${name}`);
  return found;
}

export function withFile(files: Files, name: string, content: Uint8Array): Files {
  return new Map([...files, [name, content]]);
}

export function flipped(content: Uint8Array, at: number): Uint8Array {
  const copy = content.slice();
  copy[at] = (copy[at] as number) ^ 0x10;
  return copy;
}

/** A directory with these files and no others. */
export async function directoryOf(files: Files, directory?: string): Promise<string> {
  const made = directory ?? (await freshDirectory());
  await rm(made, { recursive: true, force: true });
  await mkdir(made);
  for (const [name, content] of files) await writeFile(join(made, name), content);
  return made;
}

/**
 * Opens a log. Without a clock from the test, no timer fires: an idle log writes marks, and on a slow machine a log may
 * be idle at any time.
 */
export async function openLog(directory: string, options: Partial<RaftLogOptions> = {}): Promise<RaftLog> {
  const log = await RaftLog.open({
    disk: unsyncedDisk(),
    clock: new ManualClock(),
    logger: nullLogger,
    metrics: createMetrics(),
    directory,
    segmentBytes: 1024 * 1024,
    onFailure: () => undefined,
    ...options,
  });
  onTestFinished(() => log.close());
  return log;
}

export function entry(index: number, term = 1, payload: Uint8Array | string = `entry ${index} of ${term}`): Entry {
  const bytes = typeof payload === "string" ? new TextEncoder().encode(payload) : payload;
  return { index, term, kind: EntryKind.PHYSICAL_PLAN, session: 2 ** 52 + index, sequence: index, payload: bytes };
}

export function entries(from: number, through: number, term = 1, payloadBytes?: number): Entry[] {
  return Array.from({ length: through - from + 1 }, (_, i) =>
    entry(from + i, term, payloadBytes === undefined ? undefined : new Uint8Array(payloadBytes).fill(from + i)),
  );
}

/** All entries of the group's log. */
export async function contentOf(log: RaftLog, group: GroupNumber): Promise<Entry[]> {
  const found = log.group(group);
  if (found === undefined || found.lastIndex < found.firstIndex) return [];
  return log.read(group, found.firstIndex, found.lastIndex, Number.POSITIVE_INFINITY);
}

/** Collects warnings. */
export class Warnings {
  readonly lines: LogFields[] = [];
  readonly logger: Logger = { ...nullLogger, warn: (message, fields) => void this.lines.push({ message, ...fields }) };
}

/** A clock that only the test advances. */
export class ManualClock implements Clock {
  #nowMs = 0;
  readonly #timers = new Set<{ readonly atMs: number; readonly callback: () => void }>();

  monotonicMs(): number {
    return this.#nowMs;
  }
  wallMs(): number {
    return this.#nowMs;
  }
  setTimer(delayMs: number, callback: () => void): Timer {
    const timer = { atMs: this.#nowMs + delayMs, callback };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }
  endOfTurn(callback: () => void): void {
    setImmediate(callback);
  }
  nextTurn(callback: () => void): void {
    setImmediate(callback);
  }
  shouldYield(): boolean {
    return false;
  }

  /** Advances the clock, and waits for the work that this triggers. */
  async pass(ms: number): Promise<void> {
    await turn();
    this.#nowMs += ms;
    for (const timer of [...this.#timers])
      if (timer.atMs <= this.#nowMs) {
        this.#timers.delete(timer);
        timer.callback();
      }
    await turn();
  }
}

/** Resolves when all work that needs no timer and no real disk has run. */
async function turn(): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
}

/** What a test does before or after an operation of the disk. */
export interface Hooks {
  write?: (path: string) => Promise<void> | void;
  beforeSync?: (path: string) => Promise<void> | void;
  afterSync?: (path: string) => void;
  afterUnlink?: (path: string) => void;
  afterSyncDir?: (path: string) => void;
  afterReplace?: (path: string) => void;
}

/** The real file system, observed. */
export function observedDisk(hooks: Hooks): Disk {
  const disk = unsyncedDisk();
  return {
    open: async (path, mode) => observedFile(await disk.open(path, mode), path, hooks),
    readFile: (path) => disk.readFile(path),
    replaceFile: async (path, content) => {
      await disk.replaceFile(path, content);
      hooks.afterReplace?.(path);
    },
    rename: (from, to) => disk.rename(from, to),
    link: (existing, added) => disk.link(existing, added),
    unlink: async (path) => {
      await disk.unlink(path);
      hooks.afterUnlink?.(path);
    },
    mkdir: (path) => disk.mkdir(path),
    removeDir: (path) => disk.removeDir(path),
    list: (path) => disk.list(path),
    stat: (path) => disk.stat(path),
    syncDir: async (path) => {
      await disk.syncDir(path);
      hooks.afterSyncDir?.(path);
    },
    space: (path) => disk.space(path),
  };
}

function observedFile(file: DiskFile, path: string, hooks: Hooks): DiskFile {
  return wrapFile(file, {
    write: async (parts, position) => {
      await hooks.write?.(path);
      await file.write(parts, position);
    },
    datasync: async () => {
      await hooks.beforeSync?.(path);
      await file.datasync();
      hooks.afterSync?.(path);
    },
  });
}
