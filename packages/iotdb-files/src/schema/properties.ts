import { createHash } from "node:crypto";
import { join } from "node:path";
import { asRingtideError, type Disk, type DiskFile, hasCode } from "@ringtide/common";
import type { Input } from "../encodings/input.ts";
import { Window } from "../file/window.ts";
import { ownNode } from "../folder/names.ts";
import { readSchemaLog } from "./log.ts";
import { type Noted, type NotedSeries, pairsIn } from "./parts.ts";
import { readSchemaSnapshot } from "./snapshot.ts";

/** The properties of a series in a data directory, under its Ringtide path. */
export interface FoundProperties {
  readonly is: "properties";
  readonly path: string;
  readonly alias: string | undefined;
  readonly tags: ReadonlyMap<string, string>;
  readonly attributes: ReadonlyMap<string, string>;
}

/** A part of the schema that may hold properties but cannot be read. */
interface Unread {
  readonly is: "unread";
  readonly path: string;
  readonly reason: string;
}

/** A schema region whose tags or attributes were changed after the snapshot that is read. */
interface Outdated {
  readonly is: "outdated";
  readonly path: string;
}

type Found = FoundProperties | Unread | Outdated;

/** The possible parents of `system`, relative to the directory that the user gives. */
const HOMES = ["", "data", "datanode", "data/datanode"];
const PIECE_BYTES = 1024 * 1024;
const NONE: ReadonlyMap<string, string> = new Map();

/** Yields the aliases, tags and attributes in these data directories. TsFiles do not contain them. */
export async function* propertiesIn(disk: Disk, sources: readonly string[]): AsyncGenerator<Found> {
  for (const source of sources) {
    if ((await disk.stat(source))?.isDirectory !== true) continue;
    for (const home of HOMES.map((below) => join(source, below))) {
      const schema = join(home, "system/schema");
      const names = await namesIn(disk, schema);
      if (names.includes("mtree-1.snapshot.bin"))
        yield { is: "unread", path: schema, reason: "schema snapshots of IoTDB before 1.0 are not supported" };
      if (names.includes("mlog.bin"))
        yield* withTags(disk, join(schema, "mlog.bin"), readSchemaLog, join(schema, "tlog.txt"));
      for (const database of names.filter((name) => name.startsWith("root.")))
        for (const region of await namesIn(disk, join(schema, database))) yield* ofRegion(disk, home, database, region);
    }
  }
}

/** Returns an empty list if the directory does not exist. */
async function namesIn(disk: Disk, directory: string): Promise<readonly string[]> {
  return (await disk.stat(directory))?.isDirectory === true ? await disk.list(directory) : [];
}

/** The name of a region's consensus directory ends with the region's number. Its snapshots are named `TERM_INDEX`. */
async function* ofRegion(disk: Disk, home: string, database: string, region: string): AsyncGenerator<Found> {
  const all = join(home, "consensus/schema_region");
  const ending = Number(region).toString(16).padStart(8, "0");
  const group = (await namesIn(disk, all)).find((name) => name.endsWith(ending));
  const snapshots = join(all, group ?? ending, "sm");
  const indexOf = (name: string) => Number(/^\d+_(\d+)$/.exec(name)?.[1] ?? -1);
  const [newest] = (await namesIn(disk, snapshots))
    .filter((name) => indexOf(name) >= 0)
    .sort((a, b) => indexOf(b) - indexOf(a));
  const path = join(home, "system/schema", database, region);
  if (newest === undefined) {
    if (((await disk.stat(join(path, "tlog.txt")))?.sizeBytes ?? 0) > 0)
      yield { is: "unread", path, reason: "this schema region has no snapshot" };
    return;
  }
  const read = (window: Window) => readSchemaSnapshot(window, database);
  const savedTags = join(snapshots, newest, "tlog.txt.snapshot");
  yield* withTags(disk, join(snapshots, newest, "mtree.snapshot"), read, savedTags);
  if (await differ(disk, join(path, "tlog.txt"), savedTags)) yield { is: "outdated", path };
}

/** A snapshot has a copy of the region's tag file. False if either file cannot be read. */
async function differ(disk: Disk, path: string, copyPath: string): Promise<boolean> {
  try {
    return (await digestOf(disk, path)) !== (await digestOf(disk, copyPath));
  } catch (error) {
    // `withTags` reports an unreadable copy, and the load does not need the original.
    if (hasCode(error, "DISK_NOT_FOUND", "DISK_DENIED", "DISK_IO")) return false;
    throw error;
  }
}

async function digestOf(disk: Disk, path: string): Promise<string> {
  const hash = createHash("sha256");
  const bytes = new Uint8Array(PIECE_BYTES);
  const file = await disk.open(path, "read");
  try {
    for (let at = 0, count = PIECE_BYTES; count === PIECE_BYTES; at += count) {
      count = await file.read(bytes, at);
      hash.update(bytes.subarray(0, count));
    }
    return hash.digest("hex");
  } finally {
    await file.close();
  }
}

async function* withTags(
  disk: Disk,
  path: string,
  read: (window: Window) => Promise<NotedSeries>,
  tagsPath: string,
): AsyncGenerator<Found> {
  const files: DiskFile[] = [];
  const open = async (name: string) => {
    const file = await disk.open(name, "read");
    files.push(file);
    return new Window(file, await file.sizeBytes());
  };
  try {
    const all = [...(await read(await open(path)))];
    const tags = await open(tagsPath);
    // Sort by offset, so that the tag file is read once.
    for (const [series, noted] of all.sort(([, a], [, b]) => (a.tagsAt ?? 0) - (b.tagsAt ?? 0)))
      yield await propertiesOf(series, noted, tags).catch((error: unknown) => unread(series, error));
  } catch (error) {
    yield unread(path, error);
  } finally {
    for (const file of files) await file.close();
  }
}

async function propertiesOf(path: string, { alias, tagsAt }: Noted, window: Window): Promise<FoundProperties> {
  const both = (input: Input) => ({ tags: pairsIn(input), attributes: pairsIn(input) });
  const pairs = tagsAt === undefined ? { tags: NONE, attributes: NONE } : (await window.parse(tagsAt, both)).value;
  return { is: "properties", path, alias: alias && ownNode(alias), ...pairs };
}

function unread(path: string, error: unknown): Unread {
  if (!hasCode(error, "FRAME_MALFORMED", "FORMAT_UNKNOWN", "DISK_NOT_FOUND", "DISK_DENIED", "DISK_IO")) throw error;
  return { is: "unread", path, reason: asRingtideError(error).message };
}
