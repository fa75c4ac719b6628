import { hasCode, PathPattern, RingtideError, splitSeries } from "@ringtide/common";
import type { EncoderVersion } from "@ringtide/tsfile";
import type { SchemaView } from "../api.ts";
import { matchAliases } from "../schema/match-aliases.ts";
import { decodeWrite, encodeCommand, encodeWrittenRows } from "./commands.ts";
import { blockOfRow, insertedNames } from "./row-blocks.ts";

/** Every node that knows row batches, in any format, can read the blocks of this encoder. */
const ENCODER_VERSION: EncoderVersion = 2;

type Aliases = Pick<SchemaView, "findByAlias" | "matchDevices">;

interface Named {
  readonly device: string;
  readonly measurements: readonly string[];
}

/**
 * Returns the write with aliases replaced by measurement names, or the same payload if it uses none. The leader does
 * this for clients that may use aliases, because `apply` never resolves them.
 */
export function withoutAliases(payload: Uint8Array, schema: Aliases): Uint8Array {
  const { request, epoch, write, numbers } = decodeWrite(payload);
  if (write.kind === "insertBlocks") {
    const blocks = renamed(write.blocks, schema);
    return blocks === undefined ? payload : encodeCommand(request, { ...write, blocks }, epoch);
  }
  if (write.kind === "insertBatch") {
    const { batch, isAligned = false, isInferred = false } = write;
    // Devices that share a layout may have different aliases, so each row becomes a block.
    const blocks = renamed(batch.names(), schema)?.map((names, row) => {
      return { ...blockOfRow(batch, row, ENCODER_VERSION), ...names };
    });
    return blocks === undefined
      ? payload
      : encodeCommand(request, { kind: "insertBlocks", blocks, isAligned, isInferred }, epoch);
  }
  if (write.kind === "insertRows" && numbers !== undefined) {
    const rows = renamed(write.rows, schema);
    return rows === undefined ? payload : encodeWrittenRows(request, rows, epoch, numbers, write.isAligned);
  }
  if (write.kind === "deleteSeries" || write.kind === "deleteData") {
    const aliased = write.patterns.flatMap((text) => [...matchAliases(schema, PathPattern.fromLog(text))]);
    // An alias matches only its own series, not the series below it.
    const patterns = [...write.patterns, ...aliased.map(({ device, measurement }) => `${device}.${measurement}!`)];
    return aliased.length === 0 ? payload : encodeCommand(request, { ...write, patterns }, epoch);
  }
  if (write.kind !== "alterSeries") return payload;
  const { device, measurement } = splitSeries(write.path);
  const series = schema.findByAlias(device, measurement);
  if (series === undefined) return payload;
  return encodeCommand(request, { ...write, path: `${device}.${series.measurement}` }, epoch);
}

/** Replaces aliases with measurement names. Returns undefined if no item uses an alias. */
function renamed<T extends Named>(items: readonly T[], schema: Aliases): readonly T[] | undefined {
  const hasAlias = ({ device, measurements }: T) =>
    measurements.some((name) => schema.findByAlias(device, name) !== undefined);
  if (!items.some(hasAlias)) return undefined;
  return items.map((item) => ({
    ...item,
    measurements: item.measurements.map((name) => schema.findByAlias(item.device, name)?.measurement ?? name),
  }));
}

/**
 * Rewrites an error to use the aliases that the client wrote. The client identifies the rejected values by those names,
 * and resends the rest.
 */
export function withAliases(error: unknown, payload: Uint8Array, schema: Aliases): unknown {
  if (!hasCode(error, "TYPE_MISMATCH", "VALUE_OUT_OF_RANGE")) return error;
  const items = insertedNames(decodeWrite(payload).write);
  /** The names that the client used for each series, by series path. */
  const written = new Map<unknown, Set<string>>();
  for (const { device, measurements } of items)
    for (const name of measurements) {
      const path = `${device}.${schema.findByAlias(device, name)?.measurement ?? name}`;
      written.set(path, (written.get(path) ?? new Set<string>()).add(`${device}.${name}`));
    }
  const { code, message, details } = error;
  const listed = details["refused"];
  const all: readonly Record<string, unknown>[] = Array.isArray(listed) ? listed : [{ ...details, message }];
  const refused = all.flatMap((one) => Array.from(written.get(one["path"]) ?? [], (path) => ({ ...one, path })));
  if (refused[0] === undefined) return error;
  return new RingtideError(code, message, { details: { ...details, path: refused[0].path, refused } });
}
