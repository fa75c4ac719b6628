import { counted, hasCode, listed, RingtideError } from "@ringtide/common";
import { checkOverwrites } from "./checks/overwrites.ts";
import { SharedPoints } from "./checks/shared-points.ts";
import { deviceNames } from "./devices/assignment.ts";
import { deviceFor } from "./devices/names.ts";
import { isCsvFile, type Table } from "./files/table.ts";
import { START } from "./ingest/resume-position.ts";
import { REDO } from "./plan.ts";
import { PlanMemory, PlannedTable, type PlanningParts, prepareTable } from "./planned-table.ts";

/* Everything that an import decides before its first write: how to read each table, its device, and whether it may write. */

const MAX_NAMED = 5;

export interface ImportPlan {
  /** In the order of the import. */
  readonly tables: readonly PlannedTable[];
  /** False if a sheet or an entry with data cannot be imported. */
  readonly isWhole: boolean;
}

export async function planImport(found: readonly Table[], given: PlanningParts): Promise<ImportPlan> {
  const say = given.isPreview ? (line: string): void => given.say(line.replace(REDO, "import with")) : given.say;
  const parts = { ...given, say };
  const planner = new Planner(parts);
  let tables: PlannedTable[] = [];
  const hasCsvFiles = found.some(isCsvFile);
  for (const own of Map.groupBy(found, ({ file }) => file).values())
    tables.push(...(await planner.planFile(own, hasCsvFiles && !own.some(isCsvFile))));
  let shared = new SharedPoints(tables);
  const movable = tables.filter(({ isMovable }) => isMovable);
  const names = await deviceNames(movable, shared, parts.options);
  if (names !== undefined) {
    const moved = await planner.move(movable, names);
    tables = tables.map((table) => moved.get(table) ?? table);
    shared = new SharedPoints(tables);
  }
  for (const table of tables) planner.sayNotices(table);
  await checkOverwrites(tables, shared, parts);
  forgetConflictingTypes(tables);
  return { tables, isWhole: planner.isWhole };
}

class Planner {
  readonly #parts: PlanningParts;
  #memory = new PlanMemory();
  /** A table's notices name its series, so they wait until its device is certain. */
  readonly #notices = new Map<PlannedTable, readonly string[]>();
  isWhole = true;

  constructor(parts: PlanningParts) {
    this.#parts = parts;
  }

  /**
   * Skips the unreadable tables of a workbook or an archive. An ambiguous one stops the whole file, because the devices
   * of the others depend on it. A file without times fails unless it `isOptional`, as a workbook beside CSV files is.
   */
  async planFile(tables: readonly Table[], isOptional: boolean): Promise<readonly PlannedTable[]> {
    const { say, onFailure } = this.#parts;
    const planned: PlannedTable[] = [];
    const skipped: (readonly [Table, RingtideError])[] = [];
    for (const table of tables)
      try {
        planned.push(await this.#plan(table));
      } catch (error) {
        if (!hasCode(error, "CSV_UNREADABLE", "CSV_AMBIGUOUS")) throw error;
        skipped.push([table, error]);
        if (error.code === "CSV_UNREADABLE") continue;
        const choice = tables.length > 1 ? ". To import a single table, choose it with --sheet or --entry" : "";
        onFailure(new RingtideError(error.code, error.message + choice));
        return [];
      }
    const hasData = ([, { details }]: (typeof skipped)[number]): boolean => details["hasNoTimes"] !== true;
    const [, failure] = skipped.find(hasData) ?? (isOptional ? undefined : skipped[0]) ?? [];
    if (planned.length === 0 && failure !== undefined) {
      onFailure(failure);
      return [];
    }
    for (const one of skipped)
      say(hasData(one) ? `skipped: ${one[1].message}` : `${one[0].path}: skipped, because it has no times`);
    this.isWhole &&= !skipped.some(hasData);
    return planned;
  }

  /** Plans the tables again, for the devices with these names below their own. */
  async move(
    tables: readonly PlannedTable[],
    names: readonly string[],
  ): Promise<ReadonlyMap<PlannedTable, PlannedTable>> {
    const { options, say } = this.#parts;
    this.#memory = new PlanMemory();
    for (const old of tables) old.forget();
    const moved = new Map<PlannedTable, PlannedTable>();
    for (const [at, old] of tables.entries()) {
      const into = deviceFor(old.into ?? "", names[at] ?? "");
      moved.set(old, await this.#plan({ ...old.table, options: { ...old.table.options, into } }, into));
    }
    const devices = [...new Set(moved.values().map(({ into = "" }) => into))];
    if (options.devices === undefined)
      say(
        `tables with the same times get a device each, so there are ${counted(devices.length, "device")}: ${listed(devices, MAX_NAMED)}. If all belong to one device, ${REDO} --devices shared`,
      );
    return moved;
  }

  sayNotices(table: PlannedTable): void {
    for (const line of this.#notices.get(table) ?? []) this.#parts.say(line);
  }

  async #plan(table: Table, movedTo?: string): Promise<PlannedTable> {
    const parts = this.#parts;
    const notices: string[] = [];
    const saved = await parts.placeOf?.(table);
    // Another file in the directory may have changed the table's device since its import was interrupted.
    const first = saved !== undefined && saved.movedTo === movedTo ? saved : { ...START, movedTo };
    try {
      const prepared = await prepareTable(table, first, { ...parts, say: (line) => notices.push(line) });
      const planned = new PlannedTable(table, prepared, first, parts, this.#memory.take(table, prepared));
      this.#notices.set(planned, notices);
      return planned;
    } catch (error) {
      for (const line of notices) parts.say(line);
      throw error;
    }
  }
}

/** A table must use the types of the series that earlier tables create. They do not exist yet when it is planned. */
function forgetConflictingTypes(tables: readonly PlannedTable[]): void {
  const earlier = new Map<string, Map<string, string>>();
  let hasUnlisted = false;
  for (const table of tables.length > 1 ? tables : []) {
    const { devices } = table.footprint;
    if (hasUnlisted || devices === undefined) table.forget();
    hasUnlisted ||= devices === undefined;
    for (const [device, { measurements }] of devices ?? []) {
      const types = earlier.get(device) ?? new Map<string, string>();
      earlier.set(device, types);
      for (const [name, type] of measurements) {
        const known = types.get(name) ?? type;
        // A column without values creates no series, so after a difference it is unknown which type the series has.
        types.set(name, known === type ? type : "");
        if (known !== type) table.forget();
      }
    }
  }
}
