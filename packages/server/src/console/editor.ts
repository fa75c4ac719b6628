/* Splits, checks and completes the text of the console's SQL editor, so that the browser needs no parser. */

import { endOfQuoted, Pacer, RingtideError, SHORT_PATH_LENGTH, SqlScanner, trimSql } from "@ringtide/common";
import type { EditorCompletions, EditorDeletion, EditorStatement, EditorStatements } from "@ringtide/proto";
import { noteText } from "@ringtide/query";
import { changesNothing } from "@ringtide/session";
import { complete, findStatements, isDeletion, warningBefore, withoutPasswords } from "@ringtide/sql";
import { valueAt } from "@ringtide/tsfile";
import type { ConsoleCall, ConsoleRequest } from "./call.ts";

const MAX_TEXT_LENGTH = 1_048_576;
const MAX_STATEMENTS = 1000;
const MAX_NAMES = 200;
const MAX_FROM_PATHS = 3;
const NAMES_TIMEOUT_MS = 2000;
const COUNT_TIMEOUT_MS = 5000;

const NAME = String.raw`[\w:@#$%\u00a1-\uffff][\w:@#$%+\u00a1-\uffff-]*`;
const NODE = String.raw`(?:[\w:@#$%+*\u00a1-\uffff-]+|(?:"[^"\n]*")+)`;
/** Captures the complete nodes of the path before the cursor, with their dots, and the beginning of its last node. */
const PATH_TAIL = new RegExp(String.raw`((?:${NODE}\.)*)(${NAME}|(?<=\.)"[^"\n]*"?|)$`);
const ROOT_PATH = String.raw`root(?:\.${NODE})*`;
const FROM_PATHS = new RegExp(String.raw`\b(?:FROM|INSERT\s+INTO)\s+(${ROOT_PATH}(?:\s*,\s*${ROOT_PATH})*)`, "i");

export const EDITOR_CALLS: readonly ConsoleCall[] = [
  { name: "statements", method: "POST", needs: [], answer: statementsOf },
  { name: "complete", method: "POST", needs: [], answer: completionsOf },
  { name: "deletion", method: "POST", needs: [], answer: deletionOf },
];

function inputOf({ body: { text, at, zone = "" } }: ConsoleRequest): { text: string; at?: number; zone: string } {
  if (typeof text !== "string" || typeof zone !== "string") throw invalid("text and zone must be strings");
  if (text.length > MAX_TEXT_LENGTH)
    throw invalid(`the text has ${text.length} characters, but the limit is ${MAX_TEXT_LENGTH}: select a part of it`);
  if (at === undefined) return { text, zone };
  if (typeof at === "number" && Number.isInteger(at) && at >= 0 && at <= text.length) return { text, at, zone };
  throw invalid("at must be a position in the text");
}

function invalid(message: string): RingtideError {
  return new RingtideError("REQUEST_INVALID", message);
}

type Range = Pick<EditorStatement, "from" | "to">;

function rangesOf(text: string): Range[] {
  const { statements, rest } = findStatements(text);
  if (rest !== "") statements.push({ text: trimSql(rest), offset: text.length - rest.length });
  return statements.map(({ text: { length }, offset }) => ({ from: offset, to: offset + length }));
}

/**
 * Returns the statement that contains the cursor, or that only white space separates from it. In or behind a comment
 * outside the statements there is none: the comment may be a disabled statement, and its neighbor a deletion.
 */
function rangeAt(text: string, at: number): Range[] {
  const ranges = rangesOf(text);
  const index = ranges.findLastIndex(({ from }) => from <= at);
  const previous = ranges[index];
  const next = ranges[index + 1];
  const lineStart = text.slice(0, at).lastIndexOf("\n") + 1;
  if (next !== undefined) {
    const isInIndent = /^[ \t]*$/.test(text.slice(lineStart, next.from));
    if (isInIndent || text.slice(0, next.from).trim() === "") return [next];
  }
  if (previous === undefined) return [];
  const end = endOfLastToken(text, previous);
  const [restOfLine = ""] = lineStart > end ? text.slice(at, next?.from).split("\n", 1) : [];
  return /^[\s;]*$/.test(text.slice(end, at) + restOfLine) ? [previous] : [];
}

/** A range includes the comments between its last token and its semicolon. */
function endOfLastToken(text: string, { from, to }: Range): number {
  let end = 0;
  for (const scanner = new SqlScanner(text.slice(from, to), { isScript: true }); scanner.next(); ) end = scanner.end;
  return from + end;
}

async function statementsOf(request: ConsoleRequest): Promise<EditorStatements> {
  const { serving, principal, signal } = request;
  const { text, at, zone } = inputOf(request);
  const ranges = at === undefined ? rangesOf(text) : rangeAt(text, at);
  if (ranges.length > MAX_STATEMENTS)
    throw invalid(`the text has ${ranges.length} statements, but the limit is ${MAX_STATEMENTS}: select a part of it`);
  const session = serving.sessions.requestSession({ session: 0, principal, zone });
  const pacer = new Pacer(serving.clock);
  const statements: EditorStatement[] = [];
  for (const range of ranges) {
    await pacer.pace();
    if (signal.aborted) break;
    const sql = text.slice(range.from, range.to);
    try {
      const statement = await serving.sessions.parse(session, sql, { consistency: "mid", signal });
      const { kind } = statement;
      const use = kind === "select" || kind === "explain" ? kind : changesNothing(statement) ? "read" : "change";
      statements.push({
        ...range,
        kind: use,
        ...("password" in statement && { masked: withoutPasswords(sql) }),
        ...(isDeletion(statement) && { isDeletion: true }),
      });
    } catch (error) {
      if (!(error instanceof RingtideError) || typeof error.details["offset"] !== "number") throw error;
      await pacer.pace();
      statements.push({ ...range, kind: "invalid", masked: withoutPasswords(sql), ...problemOf(error, text, range) });
    }
  }
  return { statements };
}

function problemOf({ message, details }: RingtideError, text: string, range: Range): Pick<EditorStatement, "problem"> {
  const from = Math.min(range.to, range.from + Number(details["offset"]));
  const to = Math.min(range.to, from + Number(details["length"]));
  const isInOpenString = /['"]/.test(text.charAt(from)) && endOfQuoted(text, from) < 0;
  if (isInOpenString || to === text.length || (from === to && !text.includes(";", range.to))) return {};
  // The editor shows the place itself, so it needs neither the position nor the quoted line.
  return { problem: { from, to, message: message.replace(/^line \d+:\d+: |\n.*/gs, "") } };
}

async function deletionOf(request: ConsoleRequest): Promise<EditorDeletion> {
  const { serving, principal, signal } = request;
  const { sessions } = serving;
  const { text, zone } = inputOf(request);
  const session = sessions.requestSession({ session: 0, principal, zone });
  const how = { numbering: undefined, timeoutMs: COUNT_TIMEOUT_MS, consistency: undefined, signal };
  let statementId = 0;
  const warning = await warningBefore(await sessions.parse(session, text, how), text, async (sql) => {
    const result = await sessions.execute(session, { ...how, sql, statementId: ++statementId });
    const rows: unknown[][] = [];
    if (result.kind !== "rows") return { rows, notes: [] };
    for await (const batch of result.rows.batches)
      for (let row = 0; row < batch.rows; row++) rows.push(batch.columns.map((column) => valueAt(column, row)));
    return { rows, notes: (result.rows.notes ?? []).map(noteText) };
  });
  return warning === undefined ? {} : { warning };
}

async function completionsOf(request: ConsoleRequest): Promise<EditorCompletions> {
  const { text, at = text.length } = inputOf(request);
  const before = findStatements(text.slice(0, at)).rest;
  const [path = "", parent = "", typed = ""] = PATH_TAIL.exec(before.slice(-SHORT_PATH_LENGTH)) ?? [];
  const next = complete(before.slice(0, before.length - path.length));
  const isInInsertColumns = /^INSERT\b[^()]*\([^()]*$/i.test(before);
  const options: EditorCompletions["options"][number][] = [];
  if (parent === "") {
    for (const label of next.keywords) options.push({ label, type: label.endsWith("(") ? "function" : "keyword" });
    if (next.path && !isInInsertColumns) options.push({ label: "root.", type: "name" });
  }
  let parents: readonly string[] = [];
  if (parent.startsWith("root.")) parents = [parent];
  // In a query, measurements are allowed exactly where the time column is.
  else if (next.path && (isInInsertColumns || next.keywords.includes("TIME"))) {
    const rest = text.slice(at - before.length, at + 10 * SHORT_PATH_LENGTH);
    const paths = FROM_PATHS.exec(rest.slice(0, rangesOf(rest)[0]?.to))?.[1]?.match(new RegExp(ROOT_PATH, "gi")) ?? [];
    parents = paths.slice(0, MAX_FROM_PATHS).map((from) => `${from}.${parent}`);
  }
  const names = new Set<string>();
  const note = await addNames(names, parents, typed.toLowerCase(), request);
  for (const label of names) options.push({ label, type: "name" });
  return { from: at - typed.length, options, ...(note !== undefined && { note }) };
}

/** Adds the children of `parents` that begin with `typed` and that the user may see. Returns why some are missing. */
async function addNames(
  names: Set<string>,
  parents: readonly string[],
  typed: string,
  { serving: { sessions, clock }, principal, signal }: ConsoleRequest,
): Promise<string | undefined> {
  const session = sessions.requestSession({ session: 0, principal, zone: "UTC" });
  const how = { statementId: 1, numbering: undefined, timeoutMs: NAMES_TIMEOUT_MS, consistency: "weak" } as const;
  const pacer = new Pacer(clock);
  try {
    for (const parent of parents) {
      // SHOW CHILD NODES does not support `**`, and one level is the most common case of it.
      const sql = `SHOW CHILD NODES ${parent.slice(0, -1).replaceAll("**", "*")}`;
      const result = await sessions.execute(session, { ...how, sql, signal });
      if (result.kind !== "rows") continue;
      for await (const { rows, columns } of result.rows.batches)
        for (let row = 0; row < rows && columns[0] !== undefined; row++) {
          if (pacer.isDue) await pacer.pace();
          const name = String(valueAt(columns[0], row));
          if (!name.toLowerCase().startsWith(typed) && !name.toLowerCase().startsWith(`"${typed}`)) continue;
          if (names.size === MAX_NAMES) return `only the first ${MAX_NAMES} names are offered: type more letters`;
          names.add(name);
        }
    }
    return undefined;
  } catch (error) {
    if (!(error instanceof RingtideError)) throw error;
    return `names cannot be completed: ${error.message.split("\n", 1)[0]}`;
  }
}
