import { RingtideError } from "@ringtide/common";
import type { Select } from "../ast.ts";
import type { Context, Table } from "../context.ts";

export function runSelect(_select: Select, _context: Context): AsyncIterable<Table> {
  throw new RingtideError("UNSUPPORTED", "SELECT is not supported: use SQL with POST /sql");
}
