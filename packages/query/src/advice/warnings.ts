/*
 * The hints that need no symptom in the first rows, unlike those of `hints.ts`. They follow from the statement and the
 * schema, or from the points that operators report while the query runs.
 */

import { formatTimestamp, type SelectStatement } from "@ringtide/sql";
import { holdsValues } from "../bind/clauses.ts";
import type { QueryRun } from "../coordinator/reply.ts";
import { type Finding, MAX_FINDINGS } from "../findings.ts";
import type { Note } from "../note.ts";
import { notesOnRounding } from "../operators/common-type.ts";
import { DOUBTFUL_RESET, DOUBTFUL_STEP, METER_DEFECT, OLDEST_READING } from "../operators/meters/reports.ts";
import { hintOnLocfAtPoints, hintOnStoppedDevice, hintOnSubqueryColumns } from "./held-hints.ts";
import type { CheckedSelect, FindingSummary } from "./hint-probes.ts";
import { hintOnIncompleteRows, SKIPPED_AMOUNT, SKIPPED_ROWS } from "./incomplete-rows.ts";
import {
  hintOnResets,
  noteOnDefects,
  noteOnOldestReadings,
  readingsAfterExpiry,
  warningOnSteps,
} from "./meter-notes.ts";

/** Returns the text of a hint. It runs for every SELECT, so it examines the syntax before it makes a request. */
type StatementCheck = (checked: CheckedSelect) => string | undefined | Promise<string | undefined>;

const STATEMENT_CHECKS: readonly StatementCheck[] = [hintOnLocfAtPoints, hintOnStoppedDevice, hintOnSubqueryColumns];

/** True unless the form of a statement rules out all `STATEMENT_CHECKS`. */
export function hasStatementChecks(select: SelectStatement): boolean {
  return select.subquery !== undefined || holdsValues(select);
}

/** Returns the hints for a statement and its subqueries. */
export async function checkStatement(checked: CheckedSelect): Promise<readonly string[]> {
  const inner = checked.select.subquery?.select;
  const hints = inner === undefined ? [] : [...(await checkStatement({ ...checked, select: inner }))];
  for (const check of STATEMENT_CHECKS) {
    const result = check(checked);
    const hint = result instanceof Promise ? await result : result;
    if (hint !== undefined) hints.push(hint);
  }
  return hints;
}

/** The note for each kind of finding. A hint goes only to callers that accept hints. */
const FINDING_NOTES: Readonly<Record<string, (summary: FindingSummary) => Note | undefined>> = {
  [DOUBTFUL_STEP]: warningOnSteps,
  [OLDEST_READING]: noteOnOldestReadings,
  [METER_DEFECT]: noteOnDefects,
  [DOUBTFUL_RESET]: hintOnResets,
  [SKIPPED_AMOUNT]: hintOnIncompleteRows,
  [SKIPPED_ROWS]: hintOnIncompleteRows,
};

/** Returns the notes about the points that the query has read so far. */
export function notesOnFindings(run: QueryRun, select: SelectStatement): readonly Note[] {
  if (run.findings.all.length === 0) return [];
  const { precision, zone, sql, isStored = false } = run.options;
  const notes = [...notesOnRounding(run.findings)];
  for (const [kind, noteOn] of Object.entries(FINDING_NOTES)) {
    const reported = run.findings.all.filter((finding) => finding.kind === kind);
    const findings = kind === OLDEST_READING ? readingsAfterExpiry(run, select, reported) : reported;
    if (findings.length === 0) continue;
    const example = findings.reduce(earlierFinding);
    const count = `${reported.length === MAX_FINDINGS ? "at least " : ""}${findings.length}`;
    const place = `${seriesOf(example)} at ${formatTimestamp(example.time, precision, zone)}`;
    const note = noteOn({ run, select, findings, count, example, place });
    if (note !== undefined && (sql !== undefined || isStored || note.level !== "hint")) notes.push(note);
  }
  return notes;
}

/** The column of a subquery may have no device. */
function seriesOf({ device, measurement }: Finding): string {
  return device === "" ? measurement : `${device}.${measurement}`;
}

function earlierFinding(a: Finding, b: Finding): Finding {
  if (a.time !== b.time) return a.time < b.time ? a : b;
  return seriesOf(a) <= seriesOf(b) ? a : b;
}
