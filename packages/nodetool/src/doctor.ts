import { type DoctorReport, operate } from "@ringtide/client";
import { printable } from "@ringtide/common";
import type { Command } from "./command.ts";
import { protocolsText } from "./protocols.ts";
import { countText, siteLines, toleranceLines, wrapped } from "./text.ts";

export const doctor: Command = {
  usage: "doctor",
  describe: "diagnose problems and suggest fixes; exits with 1 if it finds any",
  run: async ({ address, access }) => {
    const report = await operate(address, { do: "doctor" }, access);
    return { json: report, text: doctorText(report), isBad: report.problems.length > 0 };
  },
};

export function doctorText({ problems, remarks = [], protocols, sites, tolerableFailures }: DoctorReport): string {
  const findings = [...problems, ...remarks.map((remark) => ({ ...remark, problem: "note" }))].flatMap(
    ({ problem, text, advice, fix }) => [
      wrapped(`${problem}: ${text}`, ""),
      wrapped(`→ ${advice}`, "  "),
      // A wrapped command could not be pasted.
      ...(fix === undefined ? [] : [`    ${printable(fix)}`]),
    ],
  );
  const gap = findings.length === 0 ? [] : [""];
  const counters = protocols === undefined ? [] : [...gap, protocolsText(protocols), ""];
  const verdict = problems.length === 0 ? "nothing is wrong" : countText(problems.length, "problem");
  // Scripts read the verdict from the last line.
  return [...findings, ...counters, ...siteLines(sites), ...toleranceLines(tolerableFailures), verdict].join("\n");
}
