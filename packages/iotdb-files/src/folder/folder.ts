import { realpath } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { type Disk, type Precision, RingtideError, readTextIfThere } from "@ringtide/common";

/** What a data folder says of the server that has written it. */
interface Settings {
  readonly precision?: Precision | undefined;
  readonly release?: string | undefined;
}

/** A TsFile, and what its place in a data folder says of it. */
export interface FoundFile extends Settings {
  readonly path: string;
  /** Where it really is, with its deletions beside it: `path` may be a link. */
  readonly target: string;
  readonly sizeBytes: number;
  /** The storage group, or the database of tables. Undefined outside of a data folder. */
  readonly database: string | undefined;
}

/**
 * A data folder has two *spaces*: rows that came out of order, or overwrite others, are in `unsequence`. Each folder in a space is
 * a database. Matches the folder above, the space and the database.
 */
const SPACE = /^(.*)\/(sequence|unsequence)\/([^/]+)\/(?!.*\/(?:un)?sequence\/[^/]+\/)/;
/** Beside its spaces, IoTDB keeps hard links of files in these folders, without the deletions that came later. */
const WITH_LINKS = new Set(["snapshot", "consensus", "pipe", "system", "wal"]);
/** From the folder that has `sequence`: in releases 0.12 and 0.13, and in later ones. */
const PROPERTIES = [
  "../system/schema/system.properties",
  "../system/system.properties",
  "../../confignode/system/confignode-system.properties",
];
/** Links may lead in a circle. */
const MAX_DEPTH = 32;

/**
 * The TsFiles at or below these paths, in an order in which later values overwrite earlier ones as in IoTDB: sequence files
 * first, each kind by the version in its name, else as they are given. DISK_NOT_FOUND for a path that has none.
 */
export async function findFiles(disk: Disk, sources: readonly string[]): Promise<readonly FoundFile[]> {
  const sizes = new Map<string, number>();
  for (const source of sources) {
    const stat = await disk.stat(source);
    if (stat === undefined) throw new RingtideError("DISK_NOT_FOUND", `there is no file or folder ${source}`);
    const found = stat.isDirectory
      ? await below(disk, resolve(source), 0)
      : [[resolve(source), stat.sizeBytes] as const];
    if (found.length === 0)
      throw new RingtideError("DISK_NOT_FOUND", `${source} has no file whose name ends with .tsfile`);
    for (const [path, sizeBytes] of found) sizes.set(path, sizeBytes);
  }
  const settings = new Map<string | undefined, Settings>();
  const ranked: { readonly file: FoundFile; readonly rank: string }[] = [];
  for (const [path, sizeBytes] of sizes) {
    const target = await realpath(path);
    const place = SPACE.test(path) ? path : target;
    const [, top, , database] = SPACE.exec(place) ?? [];
    if (top !== undefined && !settings.has(top)) settings.set(top, await settingsAt(disk, top));
    ranked.push({ file: { path, target, sizeBytes, database, ...settings.get(top) }, rank: rankOf(place) });
  }
  return ranked.sort((a, b) => Number(a.rank > b.rank) - Number(a.rank < b.rank)).map(({ file }) => file);
}

/** True for a folder of IoTDB that has its spaces, or their folder `data`. */
async function hasSpaces(disk: Disk, directory: string): Promise<boolean> {
  for (const space of ["sequence", "unsequence", "data/sequence", "data/unsequence"])
    if ((await disk.stat(join(directory, space)))?.isDirectory === true) return true;
  return false;
}

async function below(disk: Disk, directory: string, depth: number): Promise<(readonly [string, number])[]> {
  if (depth === MAX_DEPTH) throw new RingtideError("DISK_IO", `${directory} lies too deep: do links lead in a circle?`);
  const found: (readonly [string, number])[][] = [];
  for (const name of await disk.list(directory)) {
    const path = join(directory, name);
    const stat = await disk.stat(path);
    if (stat?.isDirectory === true) {
      if (!WITH_LINKS.has(name) || !(await hasSpaces(disk, directory))) found.push(await below(disk, path, depth + 1));
    } else if (stat !== undefined && /^(?!\._).*\.tsfile$/is.test(name)) found.push([[path, stat.sizeBytes]]);
  }
  return found.flat();
}

/** A text that sorts as the files have to. Names are `TIME-VERSION-…`. */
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
