import { readdir, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { asRingtideError, bytesText, groupName, hasCode, Pacer, printable, RingtideError } from "@ringtide/common";
import { createDisk, systemClock } from "@ringtide/common/node";
import { isDataFileName } from "@ringtide/engine";
import { corrupt, digestFile, FileReader, Pack } from "@ringtide/tsfile";
import type { LongAnswer } from "./command.ts";
import { logLines } from "./log-entries.ts";
import { countText } from "./text.ts";

/** A device's content in a data file. Files identify devices and series by their numbers within the group. */
interface InspectedDevice {
  readonly device: number;
  readonly slot: number;
  readonly series: number;
  readonly rows: number;
  /** The time range, in ticks. */
  readonly from: string;
  readonly to: string;
  /** The position in the file of the pack that the device shares with others. Absent if it has its own blocks. */
  readonly pack?: number;
  /** Why some of the rows cannot be read. */
  readonly damage?: string;
}

interface InspectedFile {
  readonly file: string;
  readonly group: string;
  readonly index: number;
  readonly sizeBytes: number;
  readonly points: number;
  readonly digest: string;
  readonly devices: readonly InspectedDevice[];
  readonly damage?: string;
}

/** Describes a data file, all data files below a directory, or the entries of a log directory. */
export async function inspectPath(path: string, isJson: boolean): Promise<LongAnswer> {
  const found = await stat(path).catch(() => undefined);
  if (found === undefined) throw new RingtideError("DISK_NOT_FOUND", `no such file or directory: ${path}`);
  if (found.isFile()) return linesOf([path], isJson);
  const names = await readdir(path, { recursive: true });
  if (names.some((name) => /^segment-\d+\.log$/.test(name)))
    return { lines: logLines(path, { isDetailed: false, isJson }) };
  const files = names.filter((name) => isDataFileName(basename(name))).sort();
  if (files.length === 0)
    throw new RingtideError("DISK_NOT_FOUND", `${path} contains no data files and is not a log directory`);
  return linesOf(
    files.map((name) => join(path, name)),
    isJson,
  );
}

function linesOf(paths: readonly string[], isJson: boolean): LongAnswer {
  let damaged = 0;
  async function* lines(): AsyncGenerator<string> {
    for (const path of paths) {
      const file = await inspectFile(path).catch((error: unknown) => unreadable(path, error));
      if (file === undefined) continue;
      if (file.damage !== undefined) damaged++;
      if (isJson) yield JSON.stringify(file);
      else yield* textOf(file);
    }
  }
  return { lines: lines(), isBad: () => damaged > 0 };
}

/**
 * Describes a file whose device directory is unreadable. Returns undefined if a compaction has removed the file in the
 * meantime. Rethrows other errors, such as a denied permission.
 */
function unreadable(path: string, error: unknown): Pick<InspectedFile, "file" | "damage"> | undefined {
  if (hasCode(error, "DISK_NOT_FOUND")) return undefined;
  if (!hasCode(error, "DISK_CORRUPT", "FORMAT_UNKNOWN")) throw error;
  return { file: path, damage: asRingtideError(error).message };
}

async function inspectFile(path: string): Promise<InspectedFile> {
  const disk = createDisk();
  const pacer = new Pacer(systemClock);
  const reader = await FileReader.open(disk, path);
  try {
    const devices: InspectedDevice[] = [];
    const members = new Map<number, DeviceFacts>();
    for (const { id, slot } of reader.devices()) {
      devices.push({ device: id, slot, ...(members.get(id) ?? (await inspectDevice(reader, id, members))) });
      members.delete(id);
    }
    const { sizeBytes, digest } = await digestFile(disk, path, () => pacer.pace());
    const { group, index } = reader.meta;
    const damage = devices.find((device) => device.damage !== undefined)?.damage;
    const { points } = reader.content;
    const facts = { file: path, group: groupName(group), index, sizeBytes, points, digest, devices };
    return damage === undefined ? facts : { ...facts, damage };
  } finally {
    await reader.close();
  }
}

type DeviceFacts = Omit<InspectedDevice, "device" | "slot">;

/** Decodes a pack, which verifies it, and adds all its members to `members`. */
async function inspectPack(reader: FileReader, pack: Pack, members: Map<number, DeviceFacts>): Promise<void> {
  let damage: string | undefined;
  try {
    (await reader.readPack(pack)).all();
  } catch (error) {
    if (!hasCode(error, "DISK_CORRUPT")) throw error;
    damage = asRingtideError(error).message;
  }
  const timeAt = (times: Float64Array, member: number) => String(pack.base + BigInt(times[member] as number));
  for (const [member, id] of pack.deviceIds.entries())
    members.set(id, {
      ...{ series: pack.types.length, rows: pack.rowsOf(member) },
      ...{ from: timeAt(pack.firstTimes, member), to: timeAt(pack.lastTimes, member) },
      ...{ pack: pack.start, ...(damage === undefined ? {} : { damage }) },
    });
}

/** Reads all rows of a device, which verifies their checksums. The other members of its pack go to `members`. */
async function inspectDevice(reader: FileReader, id: number, members: Map<number, DeviceFacts>): Promise<DeviceFacts> {
  const series = new Set<number>();
  let rows = 0;
  let [from, to] = [2n ** 63n, -(2n ** 63n)];
  let damage: string | undefined;
  try {
    const content = await reader.contentOf(id);
    if (content instanceof Pack) {
      await inspectPack(reader, content, members);
      const facts = members.get(id);
      if (facts === undefined) throw corrupt(reader.path, content.start, `damaged pack: device ${id} is missing`);
      return facts;
    }
    for (const block of content) {
      for (const one of block.seriesIds) series.add(one);
      rows += block.rows;
      const [first, last] = [block.base + BigInt(block.firstTime), block.base + BigInt(block.lastTime)];
      if (first < from) from = first;
      if (last > to) to = last;
      await reader.read(block).catch((error: unknown) => {
        if (!hasCode(error, "DISK_CORRUPT")) throw error;
        damage ??= asRingtideError(error).message;
      });
    }
  } catch (error) {
    if (!hasCode(error, "DISK_CORRUPT")) throw error;
    damage = asRingtideError(error).message;
  }
  const facts = { series: series.size, rows, from: String(from), to: String(to) };
  return damage === undefined ? facts : { ...facts, damage };
}

function* textOf(file: InspectedFile | Pick<InspectedFile, "file" | "damage">): Generator<string> {
  const state = file.damage === undefined ? "whole" : `DAMAGED: ${file.damage}`;
  if (!("devices" in file)) {
    yield `${printable(file.file)}: ${state}`;
    return;
  }
  const { group, index, sizeBytes, points, digest, devices } = file;
  yield `${printable(file.file)}: ${group} up to entry ${index}, ${bytesText(sizeBytes)}, ${countText(points, "point")}, digest ${digest}, ${state}`;
  for (const { device, slot, series, rows, from, to, pack, damage } of devices)
    yield `  device ${device} in slot ${slot}: ${countText(rows, "row")} of ${series} series, from ${from} to ${to}${pack === undefined ? "" : `, in the pack at byte ${pack}`}${damage === undefined ? "" : ", DAMAGED"}`;
}
