import { asRingtideError, assert, RingtideError } from "@ringtide/common";
import { noteText } from "@ringtide/query";
import { columnFromValues, DataType } from "@ringtide/tsfile";
import type { SelectInto } from "../ast.ts";
import type { StatementContext, Table } from "../context.ts";
import { intoStatements, pathOf, policyOf } from "./translate.ts";

/** Runs SELECT INTO. Its result counts rows, which InfluxDB calls points. */
export async function* selectInto(statement: SelectInto, context: StatementContext): AsyncGenerator<Table> {
  const { node, principal } = context.caller;
  const { target } = statement;
  await node.cluster.coordinator.catchUpMetaForWrite();
  const { policies } = node.cluster.metaState;
  // This comes first, so that errors do not reveal which databases exist.
  const path = pathOf(policyOf(target, context, policies), target.name);
  await node.sessions.require(principal, [{ privilege: "INSERT_TIMESERIES", path }], context.text);
  let written = 0;
  let merged = 0;
  let expired = 0;
  try {
    for await (const one of intoStatements(statement, context, policies, (text) => context.warn(text))) {
      const result = await context.perform(one);
      assert(result.kind === "done", "a statement with asLines returns a count");
      written += result.affected;
      merged += result.mergedRows ?? 0;
      expired += result.expired?.rows ?? 0;
      for (const note of result.notes ?? []) context.warn(noteText(note));
    }
  } catch (error) {
    throw explained(asRingtideError(error), written);
  }
  if (expired > 0)
    throw new RingtideError("SQL_SEMANTIC", `partial write: points beyond retention policy dropped=${expired}`);
  if (merged > 0)
    context.note(
      `${merged} of ${written} points have the series and time of an earlier one, and replaced its values: GROUP BY * keeps the tags`,
    );
  const times = { base: 0n, offsets: new Float64Array(1) };
  const columns = [columnFromValues(DataType.INT64, [BigInt(written)])];
  yield { name: "result", columns: ["time", "written"], types: ["INT64"], batches: [{ rows: 1, times, columns }] };
}

function wideningAdvice({ path, have, want }: RingtideError["details"]): string {
  if (have !== "DOUBLE" || (want !== "INT64" && want !== "INT32")) return "";
  return `. To store fractions, run in SQL: ALTER TIMESERIES ${String(path)} SET DATA TYPE DOUBLE`;
}

/** Adds the phrase that clients match, and what the statement has written for earlier measurements. */
function explained({ code, message, details, spec }: RingtideError, written: number): RingtideError {
  const text =
    code === "TYPE_MISMATCH" && "want" in details
      ? `partial write: field type conflict: ${message}${wideningAdvice(details)}`
      : message;
  if (written === 0) return new RingtideError(code, text, { details });
  const earlier = `${written} points from other measurements were written`;
  return new RingtideError(spec.retryable ? "OUTCOME_UNKNOWN" : code, `${text}; ${earlier}`, { details });
}
