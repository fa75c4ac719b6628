import { RingtideError } from "@ringtide/common";
import type { Expression as SqlExpression } from "@ringtide/sql";
import type { Expression } from "../ast.ts";

export function showCondition(where: Expression | undefined): SqlExpression | undefined {
  if (where === undefined) return undefined;
  throw new RingtideError("UNSUPPORTED", "WHERE in SHOW is not supported");
}
