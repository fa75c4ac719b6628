import { RingtideError } from "@ringtide/common";
import type { Show } from "../ast.ts";
import type { Context, Table } from "../context.ts";

export function runShow(_show: Show, _context: Context): AsyncIterable<Table> {
  throw new RingtideError("UNSUPPORTED", "SHOW is not supported: use SQL with POST /sql");
}
