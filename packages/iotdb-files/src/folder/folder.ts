import { realpath } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { type Disk, type Precision, RingtideError, readTextIfThere } from "@ringtide/common";
import { absolutePath } from "@ringtide/common/node";

/** The settings of the IoTDB server that wrote a data directory. */
interface Settings {
  readonly precision?: Precision | undefined;
  readonly release?: string | undefined;
}

/** A TsFile, with what its location in a data directory implies. */
export interface FoundFile extends Settings {
  readonly path: string;
  /** `path` with symbolic links resolved. The deletion files are next to it. */
  readonly target: string;
  readonly sizeBytes: number;
  /** The storage group or table database. Undefined outside a data directory. */
  readonly database: string | undefined;
}

/**
 * A data directory has two *spaces*: `sequence`, and `unsequence` for rows that arrived out of order or overwrite
 * others. Each subdirectory of a space is a database. Captures the parent directory, the space and the database.
 */
const SPACE = /^(.*)\/(sequence|unsequence)\/([^/]+)\/(?!.*\/(?:un)?sequence\/[^/]+\/)/;
/** In these directories next to the spaces, IoTDB keeps hard links to files, without their later deletions. */
const WITH_LINKS = new Set(["snapshot", "consensus", "pipe", "system", "wal"]);
/** The settings files of 0.12, 0.13 and later releases, relative to the parent of `sequence`. */
const PROPERTIES = [
  "../system/schema/system.properties",
  "../system/system.properties",
  "../../confignode/system/confignode-system.properties",
];
/** Symbolic links may form a cycle. */
const MAX_DEPTH = 32;

/**
 * Finds the TsFiles at or below these paths, ordered so that later values overwrite earlier ones as in IoTDB: sequence
 * files first, each space by the version in the file name, otherwise in argument order. Rejects with DISK_NOT_FOUND if
 * a path has no TsFile.
 */
export async function findFiles(disk: Disk, sources: readonly string[]): Promise<readonly FoundFile[]> {
  const sizes = new Map<string, number>();
  for (const source of sources) {
    const stat = await disk.stat(source);
    if (stat === undefined) throw new RingtideError("DISK_NOT_FOUND", `${source} does not exist`);
    const found = stat.isDirectory
      ? await below(disk, absolutePath(source), 0)
      : [[absolutePath(source), stat.sizeBytes] as const];
    if (found.length === 0) throw new RingtideError("DISK_NOT_FOUND", `${source} contains no .tsfile files`);
    for (const [path, sizeBytes] of found) sizes.set(path, sizeBytes);
  }
  const settings = new Map<string | undefined, Settings>();
  const ranked: { readonly file: FoundFile; readonly rank: string }[] = [];
  for (const [path, sizeBytes] of sizes) {
    const target = absolutePath(await realpath(path));
    const place = SPACE.test(path) ? path : target;
    const [, top, , database] = SPACE.exec(place) ?? [];
    if (top !== undefined && !settings.has(top)) settings.set(top, await settingsAt(disk, top));
    ranked.push({ file: { path, target, sizeBytes, database, ...settings.get(top) }, rank: rankOf(place) });
  }
  return ranked.sort((a, b) => Number(a.rank > b.rank) - Number(a.rank < b.rank)).map(({ file }) => file);
}

/** Whether the directory contains the spaces, directly or under `data`. */
async function hasSpaces(disk: Disk, directory: string): Promise<boolean> {
  for (const space of ["sequence", "unsequence", "data/sequence", "data/unsequence"])
    if ((await disk.stat(join(directory, space)))?.isDirectory === true) return true;
  return false;
}

async function below(disk: Disk, directory: string, depth: number): Promise<(readonly [string, number])[]> {
  if (depth === MAX_DEPTH)
    throw new RingtideError("DISK_IO", `${directory} is nested too deeply: check for a cycle of symbolic links`);
  const found: (readonly [string, number])[][] = [];
  for (const name of await disk.list(directory)) {
    const path = absolutePath(name, directory);
    const stat = await disk.stat(path);
    if (stat?.isDirectory === true) {
      if (!WITH_LINKS.has(name) || !(await hasSpaces(disk, directory))) found.push(await below(disk, path, depth + 1));
    } else if (stat !== undefined && /^(?!\._).*\.tsfile$/is.test(name)) found.push([[path, stat.sizeBytes]]);
  }
  return found.flat();
}

/** Returns a file's sort key. File names have the form `TIME-VERSION-…`. */
function rankOf(path: string): string {
  const [, time = "", version = ""] = /^(\d+)-(\d+)-/.exec(basename(path)) ?? [];
  const space = SPACE.exec(path)?.[2] ?? (basename(dirname(path)) === "unsequence" ? "unsequence" : "sequence");
  return [space, version.padStart(20, "0"), time.padStart(20, "0")].join(" ");
}

async function settingsAt(disk: Disk, top: string): Promise<Settings> {
  let text = "";
  for (const place of PROPERTIES) text += `${(await readTextIfThere(disk, join(top, place))) ?? ""}\n`;
  return {
    precision: /^\s*timestamp_precision\s*=\s*(ms|us|ns)\s*$/m.exec(text)?.[1] as Precision | undefined,
    release: /^\s*iotdb_version\s*=\s*(\d\S*)/m.exec(text)?.[1],
  };
}
