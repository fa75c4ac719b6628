import { type DoctorReport, operate } from "@ringtide/client";
import { printable } from "@ringtide/common";
import type { Command } from "./command.ts";
import { countText } from "./text.ts";

export const doctor: Command = {
  usage: "doctor",
  describe: "diagnose problems and suggest fixes; exits with 1 if it finds any",
  run: async ({ address, access }) => {
    const report = await operate<DoctorReport>(address, { do: "doctor" }, access);
    return { json: report, text: doctorText(report), isBad: report.problems.length > 0 };
  },
};

const WIDTH = 80;

export function doctorText({ problems }: DoctorReport): string {
  if (problems.length === 0) return "nothing is wrong";
  const parts = problems.map(({ problem, text, advice }) =>
    [wrapped(printable(`${problem}: ${text}`), ""), wrapped(printable(`→ ${advice}`), "  ")].join("\n"),
  );
  return [...parts, countText(problems.length, "problem")].join("\n");
}

/** Wraps the text at 80 columns, with a hanging indent. */
function wrapped(text: string, indent: string): string {
  const lines: string[] = [];
  let line = indent;
  for (const word of text.split(" ")) {
    const next = line.trim() === "" ? `${line}${word}` : `${line} ${word}`;
    if (next.length <= WIDTH || line.trim() === "") {
      line = next;
      continue;
    }
    lines.push(line);
    line = `${indent}  ${word}`;
  }
  return [...lines, line].join("\n");
}
