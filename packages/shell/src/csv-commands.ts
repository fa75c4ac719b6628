import { homedir } from "node:os";
import { FORMULA_NOTE } from "@ringtide/bulk";
import type { ReadOptions } from "@ringtide/bulk/csv";
import { exportRows, importFiles, parseReadFlags, type Running, requireQuery, timeWriter } from "@ringtide/bulk/csv";
import type { Session } from "@ringtide/client";
import { printable } from "@ringtide/common";
import { withForwardSlashes } from "@ringtide/common/node";
import { Progress } from "@ringtide/program";
import type { Command } from "./commands.ts";
import { runStatement, type ShellOptions } from "./statement.ts";

/* The \import and \export commands. */

/** Runs the command and prints its outcome, or its error. */
export async function runCsvCommand(
  session: Session,
  { kind, file, rest }: Extract<Command, { kind: "import" | "export" }>,
  options: ShellOptions,
  signal: AbortSignal,
): Promise<void> {
  const path = withForwardSlashes(file).replace(/^~(?=\/)/, homedir);
  const progress = new Progress();
  const onFailure = (error: unknown): void => {
    const { code, message } = options.explained(error);
    progress.clear();
    options.say(`${code}: ${printable(message)}\n`);
  };
  try {
    if (kind === "import") {
      const print = progress.say;
      await importFiles([path], { session, options: optionsOf(rest, options), progress, signal, print, onFailure });
      return;
    }
    await exportTo(path, rest, options, { session, progress, signal });
  } catch (error) {
    onFailure(error);
  }
}

/** `text` is the query, after an optional flag. */
async function exportTo(path: string, text: string, options: ShellOptions, running: Running): Promise<void> {
  const { session, progress, signal } = running;
  const { style, consistency = "strong" } = options;
  const [, flag, sql = ""] = /^(?:--(for-spreadsheets|exact)\s+)?(.*)$/s.exec(text) ?? [];
  requireQuery(sql);
  const forSpreadsheets = flag === undefined ? style.forSpreadsheets : flag === "for-spreadsheets";
  let hasFormulas = false;
  const onFormula = () => {
    hasFormulas = true;
  };
  const timeOf = timeWriter("ISO8601", style.precision, style.zone);
  const parts = { pathOf: () => path, rowsPerFile: Infinity, hasTypes: true, timeOf, forSpreadsheets, onFormula };
  const isWritten = await runStatement(session, sql, { ...options, consistency }, signal, {
    print: async (result) => (await exportRows(result, { ...parts, quotes: "doubled", progress, signal })).rows,
  });
  if (isWritten && hasFormulas && !forSpreadsheets && flag === undefined && options.isExact !== true)
    options.say(`${FORMULA_NOTE}. Put the flag between the file name and the query\n`);
}

/** Parses the arguments of \import, such as `INTO root.plant.d1 --dates dmy`. */
function optionsOf(text: string, { style }: ShellOptions): ReadOptions {
  const words = (text.match(/(?:'[^']*'|"[^"]*"|`[^`]*`|\S)+/g) ?? []).map((word) =>
    /^into$/i.test(word) ? "--into" : word.replace(/^(["'])(.*)\1$/, "$2"),
  );
  const options = parseReadFlags(words);
  // UTC is only the shell's display default, so it does not count as a zone that the user chose.
  return { ...options, zone: options.zone ?? (style.zone === "UTC" ? undefined : style.zone) };
}
