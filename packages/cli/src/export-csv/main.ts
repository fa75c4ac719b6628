import { existsSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { decodeLines, FORMULA_NOTE } from "@ringtide/bulk";
import { exportRows, piecesOf, type Running, requireQuery, timeWriter } from "@ringtide/bulk/csv";
import { asRingtideError, counted, type Precision, RingtideError, skipBlank } from "@ringtide/common";
import { diskError } from "@ringtide/common/node";
import { print } from "@ringtide/program";
import { splitStatements } from "@ringtide/sql";
import { runCsvProgram } from "../csv-program.ts";
import { parseFlags } from "./flags.ts";

/* Entry point of export-csv.sh. */

const flags = await parseFlags(process.argv.slice(2));

/** Returns the queries to run. A file without semicolons has one query per line, as in IoTDB. */
async function queriesOf(signal: AbortSignal): Promise<readonly string[]> {
  let text = flags.query ?? "";
  if (flags.sqlFile !== undefined)
    for await (const lines of decodeLines(piecesOf(flags.sqlFile, signal), undefined)) text += lines;
  const { statements, rest } = splitStatements(text);
  const all = statements.length === 0 && flags.sqlFile !== undefined ? text.split("\n") : [...statements, rest];
  const queries = all.filter((sql) => skipBlank(sql, 0) < sql.length);
  if (queries.length === 0) throw new RingtideError("SQL_SYNTAX", `${flags.sqlFile ?? "-q"} has no query`);
  for (const sql of queries) requireQuery(sql);
  return queries;
}

/**
 * The node that coordinates a query resumes it if a replica fails. If that node fails itself, the position is lost with
 * it, and the export starts again through another node, at most this many times.
 */
const MAX_RESTARTS = 3;

async function removePart(path: string): Promise<void> {
  await rm(path, { force: true }).catch((error: unknown) => {
    throw diskError("remove", path, error);
  });
}

async function exportQuery(sql: string, number: number, running: Running, restarts = 0): Promise<void> {
  const { session, progress, signal } = running;
  const { target, prefixFileName, linesPerFile, timeout, quotes, consistency, forSpreadsheets } = flags;
  const pathOf = (part: number) =>
    join(target, `${prefixFileName}${number}${linesPerFile === undefined ? "" : `_${part}`}.csv`);
  let begunParts = 0;
  const beginPart = (part: number) => {
    begunParts = part + 1;
    return pathOf(part);
  };
  const timeOf = timeWriter(flags.timeFormat, session.cluster.precision as Precision, flags.zone ?? "UTC");
  const result = await session.execute(sql, {
    signal,
    consistency,
    namesOmittedPolicies: true,
    ...(timeout > 0 && { timeoutMs: timeout }),
  });
  const parts = { pathOf: beginPart, rowsPerFile: linesPerFile ?? Infinity, hasTypes: flags.datatype, quotes, timeOf };
  let hasFormulas = false;
  const onFormula = () => {
    hasFormulas = true;
  };
  const exported = await exportRows(result, { ...parts, forSpreadsheets, onFormula, progress, signal }).catch(
    (error: unknown) => {
      const { code, spec, message } = asRingtideError(error);
      if (spec.retryable && restarts < MAX_RESTARTS && !signal.aborted)
        return void progress.say(`the result was interrupted, so its export starts again: ${message}`);
      const advice = code === "TYPE_MISMATCH" ? "" : ". Run it again to export all rows";
      progress.say(`the export stopped, and its incomplete file was removed${advice}`);
      throw error;
    },
  );
  if (exported === undefined) {
    // The next result may be shorter, and would then leave parts with repeated rows behind it.
    if (linesPerFile !== undefined) for (let part = 0; part < begunParts; part++) await removePart(pathOf(part));
    return await exportQuery(sql, number, running, restarts + 1);
  }
  const { rows, files } = exported;
  for (const note of result.notes) progress.say(`note: ${note}`);
  if (hasFormulas && !forSpreadsheets && !flags.exact) progress.say(FORMULA_NOTE);
  if (["local", "replica"].includes(result.served))
    progress.say("note: served by a replica that may be behind the leader");
  if (linesPerFile !== undefined && existsSync(pathOf(files)))
    progress.say(`note: ${pathOf(files)} and later files are left over from an earlier export`);
  const paths = files === 1 ? pathOf(0) : `${files} files, ${pathOf(0)} to ${pathOf(files - 1)}`;
  print(`exported ${counted(rows, "row")} to ${paths}`);
}

await runCsvProgram(flags, async (running) => {
  const queries = await queriesOf(running.signal);
  await mkdir(flags.target, { recursive: true }).catch((error: unknown) => {
    throw diskError("create", flags.target, error);
  });
  for (const [number, sql] of queries.entries()) await exportQuery(sql, number, running);
});
