import { type Session, sql } from "@ringtide/client";
import { counted, forEachConcurrently, hasCode, splitPath } from "@ringtide/common";
import type { Progress } from "@ringtide/program";
import { pairsClause } from "../../writing/properties.ts";
import type { Table } from "../files/table.ts";
import { encodingOf } from "../parsing/text-file.ts";
import { type Asset, readAssets } from "./asset-list.ts";

const CONCURRENT_STATEMENTS = 8;

interface TagImportParts {
  readonly session: Session;
  readonly signal: AbortSignal;
  readonly progress: Progress;
}

/** Runs ALTER DEVICE for each row of an asset list. Repeating that is harmless, so there is no resume file. */
export async function importTags(
  { path, storedAt, options }: Table,
  { session, progress, signal }: TagImportParts,
): Promise<{ readonly summary: string; readonly isWhole: boolean }> {
  const counts = { devices: 0, series: 0, unknown: 0, rejected: 0 };
  const say = (message: string): void => progress.say(`${path}: ${message}`);
  const reject = (line: number, reason: string): void => {
    counts.rejected++;
    progress.say(`rejected: ${path}: line ${line}: ${reason}`);
  };
  const { encoding, notice } = await encodingOf(path, options.encoding, signal, storedAt);
  if (notice !== undefined) say(`${notice}. If that is wrong, import it again with --encoding`);
  const listed = await readAssets({ path, storedAt, encoding, signal }, options, { say, reject });
  const assets = listed.filter(({ tags }) => tags.size > 0);
  const tagDevice = async ({ device, line, tags }: Asset): Promise<void> => {
    const { text, parameters } = pairsClause({ tags });
    try {
      const { affected } = await session.execute(`ALTER DEVICE ? UPSERT ${text}`, {
        parameters: [sql.path(device), ...parameters],
        signal,
      });
      counts.devices++;
      counts.series += affected;
    } catch (error) {
      if (hasCode(error, "NO_PERMISSION", "PROPERTY_INVALID", "PATH_INVALID")) return reject(line, error.message);
      if (!hasCode(error, "PATH_NOT_FOUND")) throw error;
      counts.unknown++;
      say(`line ${line}: unknown device ${device}`);
    }
    progress.update(() => `tagged ${counts.devices} of ${counted(assets.length, "device")}`);
  };
  // A row also tags the devices below its path. Deeper rows are applied later, so the most specific one wins.
  const byDepth = [...Map.groupBy(assets, ({ device }) => splitPath(device).length)].sort(([a], [b]) => a - b);
  try {
    for (const [, level] of byDepth) await forEachConcurrently(level, CONCURRENT_STATEMENTS, tagDevice);
  } catch (error) {
    say(`the import stopped after ${counted(counts.devices, "device")}; run the same command again to complete it`);
    throw error;
  }
  progress.clear();
  const summary = [`tagged ${counts.series} series of ${counted(counts.devices, "device")} from ${path}`];
  if (listed.length > assets.length)
    summary.push(`without values: ${counted(listed.length - assets.length, "device")}`);
  if (counts.unknown > 0) summary.push(`unknown: ${counted(counts.unknown, "device")}`);
  if (counts.rejected > 0) summary.push(`rejected: ${counted(counts.rejected, "row")}`);
  return { summary: summary.join("; "), isWhole: counts.unknown + counts.rejected === 0 };
}
