import { decodeMetaCommand, type MetaCommand } from "@ringtide/cluster";
import { groupName, META_GROUP, printable } from "@ringtide/common";
import { createDisk } from "@ringtide/common/node";
import { type Command, type DeviceBlock, decodeCommand } from "@ringtide/engine";
import { type Entry, EntryKind } from "@ringtide/raft";
import { type DecodedEntry, readLogDirectory } from "@ringtide/raftlog";
import { openBlock, RowBatch, type RowLayout, typeName } from "@ringtide/tsfile";
import { countText } from "./text.ts";

export interface LogEntriesOptions {
  /** Prints each entry in full, as JSON. */
  readonly isDetailed: boolean;
  /** Prints each line as a JSON object. */
  readonly isJson: boolean;
}

const KIND_NAMES: ReadonlyMap<EntryKind, string> = new Map(
  Object.entries(EntryKind).map(([name, kind]) => [kind, name]),
);

/** Yields one line per entry of a log directory. */
export async function* logLines(directory: string, options: LogEntriesOptions): AsyncGenerator<string> {
  for await (const found of readLogDirectory(createDisk(), directory)) {
    if ("entry" in found) yield lineOf(found, options);
    else if (options.isJson) yield JSON.stringify(found);
    else yield `${printable(found.path)}: unreadable from byte ${found.fromByte} to ${found.toByte}`;
  }
}

function lineOf({ group, entry }: DecodedEntry, { isDetailed, isJson }: LogEntriesOptions): string {
  const command = commandOf(group, entry);
  const kind = KIND_NAMES.get(entry.kind) ?? "";
  const { index, term } = entry;
  if (isJson) return jsonOf({ group: groupName(group), index, term, kind, command });
  const place = `${groupName(group).padEnd(12)} ${String(index).padStart(10)}  term ${String(term).padEnd(4)}`;
  if (command === undefined) return `${place} ${kind}`;
  return `${place} ${isDetailed ? jsonOf(command) : summaryOf(command)}`;
}

/** Decodes the command of an entry. Returns undefined for Raft's own entries and for file operations. */
function commandOf(group: number, { kind, payload }: Entry): Command | MetaCommand | undefined {
  if (kind !== EntryKind.PHYSICAL_PLAN) return undefined;
  if (group === META_GROUP) return decodeMetaCommand(payload).command;
  return decodeCommand(payload).command;
}

function summaryOf(command: Command | MetaCommand): string {
  switch (command.kind) {
    case "insertBlocks": {
      const rows = command.blocks.reduce((sum, { block }) => sum + openBlock(block).rows, 0);
      return `${command.kind} ${countText(rows, "row")} of ${listText(command.blocks.map(({ device }) => device))}`;
    }
    case "insertRows":
      return `${command.kind} ${countText(command.rows.length, "row")} of ${listText(command.rows.map(({ device }) => device))}`;
    case "insertPlain": {
      const rows = command.inserts.flatMap((insert) => insert.rows);
      return `${command.kind} ${countText(rows.length, "row")} of ${listText(rows.map(({ device }) => device))}`;
    }
    case "insertBatch":
    case "insertBatches": {
      const inserts: readonly { batch: RowBatch<string | number> }[] = "batch" in command ? [command] : command.inserts;
      const devices = inserts.flatMap(({ batch }) => batch.devices);
      const names = devices.map((device) => (typeof device === "number" ? `device ${device}` : device));
      return `${command.kind} ${countText(devices.length, "row")} of ${listText(names)}`;
    }
    case "createSeries":
    case "ensureSeries":
      return `${command.kind} ${listText(command.series.map(({ path }) => path))}`;
    case "deleteSeries":
    case "deleteData":
      return `${command.kind} ${listText(command.patterns)}${command.chosen === undefined ? "" : " by tag"}`;
    case "deactivateTemplate":
      return `${command.kind} ${listText(command.patterns)}`;
    case "import":
      return `${command.kind} ${listText(command.items.map(({ device }) => device))}`;
    case "expireData":
    case "expireDevices":
      return `${command.kind} ${listText(command.devices)}`;
    case "dropStorageGroup":
      return `${command.kind} ${listText([command.storageGroup])}`;
    case "deleteStorageGroups":
      return `${command.kind} ${listText(command.paths)}`;
    default:
      return "path" in command && command.path !== undefined
        ? `${command.kind} ${listText([command.path])}`
        : command.kind;
  }
}

/** Returns the first name and the number of others. */
function listText(names: readonly string[]): string {
  const [first = "", ...others] = new Set(names);
  return `${printable(first)}${others.length === 0 ? "" : ` and ${others.length} more`}`;
}

function jsonOf(value: object): string {
  return JSON.stringify(value, (key, part: unknown) => {
    if (key === "credential") return "not shown";
    if (typeof part === "bigint") return String(part);
    if (key === "layout") return layoutFacts(part as RowLayout);
    if (part instanceof RowBatch) return rowsOf(part);
    if (part instanceof Map) return Object.fromEntries(part);
    return part instanceof Object && "block" in part ? blockFacts(part as DeviceBlock) : part;
  });
}

/** A device is a path, or the id that it has in its group. */
function rowsOf(batch: RowBatch<string | number>): readonly object[] {
  return batch.devices.map((device, row) => {
    return { device, time: batch.timeAt(row), layout: batch.layoutAt(row), values: batch.valuesAt(row) };
  });
}

function layoutFacts({ measurements, types }: RowLayout): object {
  return { measurements, types: types.map((type) => typeName(type)) };
}

/** Summarizes an encoded block by its row count and time range. */
function blockFacts({ device, measurements, block }: DeviceBlock): object {
  const { rows, base, firstTime, lastTime } = openBlock(block);
  return { device, measurements, rows, from: base + BigInt(firstTime), to: base + BigInt(lastTime) };
}
