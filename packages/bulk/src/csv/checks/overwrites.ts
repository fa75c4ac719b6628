import { sql } from "@ringtide/client";
import {
  counted,
  type ErrorCode,
  hasCode,
  listed,
  nameOfNode,
  nodeFor,
  type Precision,
  RingtideError,
  splitPath,
} from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";
import { formatTimestamp } from "@ringtide/sql";
import type { ImportSession } from "../../import-session.ts";
import { shown } from "../options.ts";
import type { PlannedTable, PlanningParts } from "../planned-table.ts";
import type { TimeRange } from "./extents.ts";
import { meetingOf } from "./footprint.ts";
import { pointsOf } from "./points.ts";
import type { SharedPoints } from "./shared-points.ts";
import { StoredPoints } from "./stored-points.ts";

/* Stops an import that would replace points with other values: stored ones, or those of another of its tables. */

const MAX_NAMED = 3;
const MAX_DEVICE_NUMBER = 100;

/** With --overwrite, a preview says what is replaced, and an import compares nothing. */
export async function checkOverwrites(
  tables: readonly PlannedTable[],
  shared: SharedPoints,
  parts: PlanningParts,
): Promise<void> {
  const { options, isPreview, say, session } = parts;
  if (options.overwrite && !isPreview) return;
  const among = await lossesAmong(shared, session);
  if (among !== undefined && !options.overwrite) {
    const separate = tables.some(({ isMovable }) => isMovable);
    throw refusal("CSV_CONFLICT", among, [
      ...(separate ? ["To give each a device of its own, pass --devices separate"] : []),
      "To keep the values of the later one, pass --overwrite",
    ]);
  }
  const stored = await storedLosses(tables, parts).catch((error: unknown) => {
    if (!hasCode(error, "NO_PERMISSION")) throw error;
    const what = `the import cannot check whether it replaces stored points, because ${error.message}`;
    if (options.overwrite) return what;
    throw refusal(error.code, what, ["Ask for that privilege", "To write without the check, pass --overwrite"]);
  });
  if (options.overwrite) {
    for (const what of [among, stored]) if (what !== undefined) say(what);
    return;
  }
  if (stored === undefined) return;
  const into = options.into ?? parts.defaults?.into;
  const free =
    into !== undefined && tables.some(({ isMovable }) => isMovable) ? await freeDevice(into, parts) : undefined;
  throw refusal("CSV_CONFLICT", stored, [
    ...(free === undefined ? [] : [`To import into another device, pass --into ${shellQuoted(free)}`]),
    "To replace the stored points, pass --overwrite",
  ]);
}

function refusal(code: ErrorCode, what: string, choices: readonly string[]): RingtideError {
  return new RingtideError(code, [what, "The import has stopped before writing", ...choices].join(". "));
}

async function lossesAmong(shared: SharedPoints, session: ImportSession): Promise<string | undefined> {
  const losses = await shared.losses();
  if (losses === undefined) return undefined;
  const [earlier, later] = losses.pair;
  const meeting = meetingOf(earlier.footprint, later.footprint);
  const device = meeting?.device === undefined ? "" : ` in ${meeting.device}`;
  const period = meeting === undefined ? "" : ` ${periodText(meeting, earlier, session)}`;
  return `the tables of this import would replace ${counted(losses.count, "point")} of each other with other values. ${later.table.path} differs from ${earlier.table.path}${device}${period}`;
}

async function storedLosses(tables: readonly PlannedTable[], parts: PlanningParts): Promise<string | undefined> {
  const { session, signal } = parts;
  const stored = new StoredPoints(session, signal);
  for (const table of tables) {
    if (!(await stored.mayMeet(table.footprint))) continue;
    const prepared = await table.prepared();
    const { line } = table.first;
    const { superseded, superseding } = prepared.repeats;
    // An interrupted import may have stored values that its own later rows replace.
    const omitted = line > 0 ? [superseded, superseding] : [superseded];
    for await (const batch of pointsOf(prepared.rows, omitted, (_, own) => own > line, table.checked))
      await stored.compare(table.table.path, batch);
  }
  const { count, bySeries, range, first } = stored;
  const table = tables.find((one) => one.table.path === first?.table);
  if (range === undefined || first === undefined || table === undefined) return undefined;
  const series = Array.from(bySeries, ([path, own]) => `${path} (${own.toLocaleString("en-US")})`);
  const time = timeText(first.time, table, session);
  return `the import would replace ${counted(count, "stored point")} with other values, ${periodText(range, table, session)}, in ${listed(series, MAX_NAMED)}. For example, ${first.path} has ${shown(first.stored)} at ${time}, and line ${first.line} of ${first.table} has ${shown(first.given)}`;
}

function timeText(time: bigint, { zone }: PlannedTable, { cluster }: ImportSession): string {
  return formatTimestamp(time, cluster.precision as Precision, zone);
}

function periodText({ from, to }: TimeRange, table: PlannedTable, session: ImportSession): string {
  const start = timeText(from, table, session);
  return from === to ? `at ${start}` : `from ${start} to ${timeText(to, table, session)}`;
}

/** Returns the first of `DEVICE_2`, `DEVICE_3` and so on that has no series. */
async function freeDevice(device: string, { session, signal }: PlanningParts): Promise<string | undefined> {
  const nodes = splitPath(device);
  for (let number = 2; number <= MAX_DEVICE_NUMBER; number++) {
    const path = nodes.with(-1, nodeFor(`${nameOfNode(nodes.at(-1) ?? "")}_${number}`)).join(".");
    try {
      const result = await session.execute(sql`SHOW TIMESERIES ${sql.path(path)} LIMIT 1`, { signal });
      if ((await result.toArray()).length === 0) return path;
    } catch (error) {
      if (hasCode(error, "PATH_NOT_FOUND")) return path;
      if (hasCode(error, "NO_PERMISSION")) return undefined;
      throw error;
    }
  }
  return undefined;
}
