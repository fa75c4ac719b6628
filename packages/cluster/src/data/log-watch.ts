import { type Deadline, PathPattern } from "@ringtide/common";
import { addsRows, type Command, decodeCommand, isImport } from "@ringtide/engine";
import type { Applied } from "../base/request.ts";
import type { Effects } from "./schema-changes.ts";

/** Receives each write that the leader appends to its log. */
export type Watcher = (spans: Effects["spans"], payload: Uint8Array) => void;

/** The leader's log, for a write that depends on what it reads from the replica first. */
export interface LeaderLog {
  /** Returns the function that ends the watch. */
  readonly watch: (watcher: Watcher) => () => void;
  /** Resolves when all entries that are in the log or already proposed have been applied. */
  readonly drain: (deadline: Deadline) => Promise<void>;
  /** Appends without yielding. Fails when another leader may have written since `drain`. */
  readonly append: (payload: Uint8Array, effects: Effects, deadline: Deadline) => Promise<Applied>;
}

export const NO_EFFECTS: Effects = { spans: [], creates: new Set(), deletes: [] };

/** Decodes a watched write, unless it is an insert. Those are frequent, and their spans describe them. */
export function commandUnlessInsert(payload: Uint8Array): Command | undefined {
  return addsRows(payload) && !isImport(payload) ? undefined : decodeCommand(payload).command;
}

/** More prefixes than this are replaced with `root`, so that each write is compared with few. */
const MAX_PREFIXES = 16;

/** Returns the paths at or below which the command deletes, if any. */
export function prefixesOf(command: Command): readonly string[] {
  const paths =
    command.kind === "import"
      ? command.items.flatMap(({ kind, device }) => (kind === "deletion" ? [device] : []))
      : patternsOf(command).map(({ prefixPath }) => prefixPath);
  return paths.length > MAX_PREFIXES ? ["root"] : paths;
}

export function patternsOf(command: Command): readonly PathPattern[] {
  const texts =
    command.kind === "dropStorageGroup" ? [command.storageGroup] : "patterns" in command ? command.patterns : [];
  return texts.map((text) => PathPattern.fromLog(text));
}
