import type { KvChange } from "@ringtide/common";

/**
 * Maps paths and keys to the component of a node (the "place") that begins a failpoint's name. The first matching
 * pattern wins.
 *
 * A new kind of file needs a row here, and rows in the catalog.
 */
const FILES: readonly (readonly [pattern: RegExp, place: string])[] = [
  [/\/moving\//, "move"],
  [/\/groups\/\d+\/.*\.incoming$/, "install"],
  [/\/incoming\//, "incoming"],
  [/\/snapshots\//, "snapshot"],
  [/\/repair\/[^/]+$/, "repair"],
  [/\/identity\.json$/, "identity"],
  [/\/secret\.json$/, "secret"],
  [/\/disk\.json$/, "marker"],
  [/\/job\.json$/, "job"],
  // Generations and scrub progress.
  [/\/(ages|ages-copy|scrub|time)\.json$/, "notes"],
  [/\/segment-\d+\.log$/, "log.segment"],
  [/\/hardstate$/, "log.hardstate"],
  [/\/cuts$/, "log.cuts"],
  [/\.tsfile(\.tmp)?$/, "file"],
];

const DIRECTORIES: readonly (readonly [pattern: RegExp, place: string])[] = [
  // The snapshot of the meta group has a directory of its own.
  [/\/incoming\/(meta\/)?\d+$/, "incoming.dir"],
  // The directory of one group's snapshots, and the directory above.
  [/\/snapshots\/\d+$/, "snapshot.dir"],
  [/\/snapshots$/, "snapshots.dir"],
  [/\/repair(\/|$)/, "repair.dir"],
  [/\/moving(\/\d+)?$/, "move.dir"],
  [/\/groups\/\d+$/, "group.dir"],
  [/\/log$/, "log.dir"],
];

const KEYS: readonly (readonly [pattern: RegExp, place: string])[] = [
  [/^node\/uuid$/, "kv.identity"],
  // Only an installed snapshot deletes a checkpoint.
  [/^-group\/\d+\/<1>/, "kv.install"],
  [/^meta\/state\//, "kv.meta"],
  // The tag after the prefix (packages/engine/src/store/store.ts): 7 marks pending compactions, 1 the checkpoint. Every
  // batch of a flush has a checkpoint, so compactions are matched first.
  [/^-group\/\d+\/<7>/, "kv.merge"],
  [/^group\/\d+\/<1>/, "kv.checkpoint"],
  [/^-?group\/\d+\//, "kv.group"],
];

function placeOf(table: readonly (readonly [RegExp, string])[], text: string, otherwise: string): string {
  return table.find(([pattern]) => pattern.test(text))?.[1] ?? otherwise;
}

export function placeOfFile(path: string): string {
  return placeOf(FILES, path, "other");
}

export function placeOfDirectory(path: string): string {
  return placeOf(DIRECTORIES, path, "data.dir");
}

/** The place of a batch: the first row of the table that matches any of its keys. Deleted keys begin with a minus. */
export function placeOfBatch(changes: readonly KvChange[]): string {
  const texts = changes.map(({ op, key }) => (op === "delete" ? `-${readable(key)}` : readable(key)));
  return KEYS.find(([pattern]) => texts.some((text) => pattern.test(text)))?.[1] ?? "kv.other";
}

/** Returns the key as text. Unprintable bytes become `<number>`. */
function readable(key: Uint8Array): string {
  return Array.from(key, (byte) => (byte > 31 && byte < 127 ? String.fromCharCode(byte) : `<${byte}>`)).join("");
}
