/* Looks up units for panels, and answers `console/units` for the explorer and the editor. */

import { RingtideError } from "@ringtide/common";
import type { ResultUnits } from "@ringtide/proto";
import { readPaths } from "@ringtide/query";
import { NOWHERE, type SelectStatement, type Statement } from "@ringtide/sql";
import type { ConsoleRequest } from "../call.ts";
import { unitOf, unitsIn } from "./columns.ts";
import { MAX_ROWS, PanelReader, type Table } from "./reader.ts";
import { lastOf } from "./statement.ts";

/** Each path costs a query. A plot has at most this many lines. */
const MAX_PATHS = 50;
const MAX_NAMES = 200;

/** Returns the units of the series that the statement selects, by their paths. */
export async function readUnits(
  select: SelectStatement,
  read: (query: Statement) => Promise<Table["rows"]>,
  limit = MAX_ROWS,
): Promise<ReadonlyMap<string, string | null>> {
  const listed: Table["rows"][number][] = [];
  const paths = select.subquery === undefined ? readPaths(lastOf(select)) : [];
  for (const text of paths.slice(0, MAX_PATHS)) {
    const path = { text, place: NOWHERE };
    listed.push(...(await read({ kind: "showTimeseries", path, limit, offset: 0 })));
  }
  return unitsIn(listed);
}

export async function resultUnits(request: ConsoleRequest): Promise<ResultUnits> {
  const { sessions } = request.serving;
  const { sql, names } = request.body;
  if (typeof sql !== "string" || !isNameList(names))
    throw new RingtideError(
      "REQUEST_INVALID",
      `sql must be a string, and names a list of at most ${MAX_NAMES} strings`,
    );
  const session = sessions.requestSession({ session: 0, principal: request.principal, zone: "UTC" });
  const statement = await sessions.parse(session, sql);
  if (statement.kind !== "select") return { units: names.map(() => null) };
  const reader = new PanelReader(request, session, sql, "mid");
  const known = await readUnits(statement, async (query) => (await reader.read(query)).rows);
  return { units: names.map((name) => unitOf(name, statement, known)) };
}

function isNameList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.length <= MAX_NAMES && value.every((name) => typeof name === "string");
}
