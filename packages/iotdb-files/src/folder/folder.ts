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
  readonly sizeBytes: number;
  /** The storage group, or the database of tables. Undefined outside of a data folder. */
  readonly database: string | undefined;
}

/** Rows that came out of order, or overwrite others, are below `unsequence`. Each folder below these is a database. */
const SPACE = /^(.*)\/(sequence|unsequence)\/([^/]+)\/(?!.*\/(?:un)?sequence\/[^/]+\/)/;
/** IoTDB keeps second names of files there, without the deletions that came later. */
const SECOND_NAMES = new Set(["snapshot", "consensus", "pipe", "system", "wal", "upgrade"]);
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
 * first, each kind by the version in its name. DISK_NOT_FOUND for a path that has none.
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
  const files: FoundFile[] = [];
  for (const [path, sizeBytes] of sizes) {
    const [, top, , database] = SPACE.exec(path) ?? [];
    if (top !== undefined && !settings.has(top)) settings.set(top, await settingsAt(disk, top));
    files.push({ path, sizeBytes, database, ...settings.get(top) });
  }
  const ranks = new Map(files.map((file) => [file, rankOf(file.path)]));
  return files.sort((a, b) => ((ranks.get(a) ?? "") < (ranks.get(b) ?? "") ? -1 : 1));
}

async function below(disk: Disk, directory: string, depth: number): Promise<(readonly [string, number])[]> {
  if (depth === MAX_DEPTH) throw new RingtideError("DISK_IO", `${directory} lies too deep: do links lead in a circle?`);
  const found: (readonly [string, number])[][] = [];
  const hasDatabases = /^(?:un)?sequence$/.test(basename(directory));
  for (const name of await disk.list(directory)) {
    const path = join(directory, name);
    const stat = await disk.stat(path);
    if (stat?.isDirectory === true) {
      if (hasDatabases || !SECOND_NAMES.has(name)) found.push(await below(disk, path, depth + 1));
    } else if (stat !== undefined && /^(?!\._).*\.tsfile$/is.test(name)) found.push([[path, stat.sizeBytes]]);
  }
  return found.flat();
}

/** A text that sorts as the files have to. Names are `TIME-VERSION-…`. Files with other names go by these. */
function rankOf(path: string): string {
  const [, time = "", version = ""] = /^(\d+)-(\d+)-/.exec(basename(path)) ?? [];
  const space = SPACE.exec(path)?.[2] ?? (basename(dirname(path)) === "unsequence" ? "unsequence" : "sequence");
  return [space, version.padStart(20, "0"), time.padStart(20, "0"), path].join(" ");
}

async function settingsAt(disk: Disk, top: string): Promise<Settings> {
  let text = "";
  for (const place of PROPERTIES) text += `${(await readTextIfThere(disk, join(top, place))) ?? ""}\n`;
  return {
    precision: /^\s*timestamp_precision\s*=\s*(ms|us|ns)\s*$/m.exec(text)?.[1] as Precision | undefined,
    release: /^\s*iotdb_version\s*=\s*(\d\S*)/m.exec(text)?.[1],
  };
}
