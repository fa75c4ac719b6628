import { asRingtideError } from "@ringtide/common";
import { printRows } from "../src/format.ts";
import type { Format } from "../src/printer.ts";
import type { ShellOptions } from "../src/statement.ts";

/** The output of a shell, with results and messages kept separate. */
export class Printed {
  answers = "";
  rest = "";

  options(
    format: Format,
    changes: { forSpreadsheets?: boolean; width?: number; consistency?: "mid" | "weak"; zone?: string } = {},
  ): ShellOptions {
    return {
      style: {
        format,
        precision: "ms",
        zone: changes.zone ?? "UTC",
        width: changes.width ?? 0,
        forSpreadsheets: changes.forSpreadsheets === true,
        onFormula: () => {
          this.rest += "formula\n";
        },
      },
      consistency: changes.consistency,
      timeoutMs: 0,
      chatty: format === "table",
      whileWaiting: () => () => undefined,
      explained: asRingtideError,
      print: printRows,
      answer: () => ({
        write: async (text) => {
          this.answers += text;
        },
        left: new AbortController().signal,
        end: () => Promise.resolve(false),
      }),
      say: (text) => {
        this.rest += text;
      },
    };
  }
}
