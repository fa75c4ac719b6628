import { type DoctorReport, operate } from "@ringtide/client";
import { printable } from "@ringtide/common";
import type { Command } from "./command.ts";
import { protocolsText } from "./protocols.ts";
import { countText, siteLines, toleranceLines, wrapped } from "./text.ts";

export const doctor: Command = {
  usage: "doctor",
  describe: "diagnose problems and suggest fixes; exits with 1 if it finds any",
  options: {
    "former-default": {
      type: "string",
      array: true,
      describe: "paths of former default retention policies that are read on purpose; their problems become notes",
    },
  },
  run: async ({ address, access, args }) => {
    const found = await operate<DoctorReport>(address, { do: "doctor" }, access);
    const report = withAcceptedDefaults(found, [args["formerDefault"] ?? []].flat().map(String));
    return { json: report, text: doctorText(report), isBad: report.problems.length > 0 };
  },
};

function withAcceptedDefaults(report: DoctorReport, paths: readonly string[]): DoctorReport {
  const accepted = report.problems.filter(({ formerDefaults }) =>
    formerDefaults?.every((path) => paths.includes(path)),
  );
  if (accepted.length === 0) return report;
  const notes = accepted.map(({ problem, text, advice }) => ({ remark: problem, text, advice }));
  return {
    ...report,
    problems: report.problems.filter((problem) => !accepted.includes(problem)),
    remarks: [...(report.remarks ?? []), ...notes],
  };
}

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
