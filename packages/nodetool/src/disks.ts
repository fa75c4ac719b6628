import { type DiskReport, type DisksReport, type NodeDisks, operate } from "@ringtide/client";
import { bytesText, printable } from "@ringtide/common";
import type { Command } from "./command.ts";
import { table } from "./table.ts";
import { wrapped } from "./text.ts";
import { numberIn } from "./values.ts";

export const disks: Command = {
  usage: "disks [node]",
  describe: "show the data directories of all nodes or of one, with their free space and replicas",
  run: async (call) => {
    const only = call.args["node"] === undefined ? {} : { node: numberIn(call.args, "node") };
    const report = await operate(call.address, { do: "disks", ...only }, call.access);
    return { json: report, text: disksText(report) };
  },
};

function disksText({ nodes }: DisksReport): string {
  const rows = table(["Node", "Directory", "Size", "Free", "Replica", "Data"], {
    colAligns: ["left", "left", "right", "right", "left", "right"],
  });
  for (const { node, disks: own } of nodes) for (const disk of own) rows.push([node, ...cellsOf(disk)]);
  const remarks = nodes.flatMap(remarksOn).map((remark) => wrapped(remark, ""));
  return [...(rows.length === 0 ? [] : [rows.toString()]), ...remarks].join("\n");
}

/** Keeps the table within 80 columns. */
const DIRECTORY_WIDTH = 20;

function cellsOf({ directory, totalBytes, freeBytes, level, replicas }: DiskReport): readonly string[] {
  const sizeText = (bytes: number | null) => (bytes === null ? "?" : bytesText(bytes));
  return [
    linesOf(printable(directory)).join("\n"),
    sizeText(totalBytes),
    [sizeText(freeBytes), ...(level === 0 ? [] : [level === 1 ? "LOW" : "FULL"])].join("\n"),
    replicas.map(({ group }) => group).join("\n") || "none",
    replicas.map(({ bytes }) => bytesText(bytes)).join("\n"),
  ];
}

/** Breaks a long path before slashes. */
function linesOf(path: string): readonly string[] {
  const lines: string[] = [];
  let line = "";
  for (const part of path.split(/(?=\/)/)) {
    if (line !== "" && line.length + part.length > DIRECTORY_WIDTH) {
      lines.push(line);
      line = " ";
    }
    line += part;
  }
  return [...lines, line];
}

function remarksOn({ node, unknown, move, failedMove, lost }: NodeDisks): readonly string[] {
  if (unknown === "down") return [`node ${node} does not respond`];
  const remarks = lost.map(
    ({ directory, groups }) => `node ${node} has lost ${directory}, and still lacks data files of ${groups.join(", ")}`,
  );
  if (move !== undefined) {
    const { group, from, to, copiedBytes, totalBytes, isAutomatic } = move;
    const progress = `${bytesText(copiedBytes)} of ${bytesText(totalBytes)} copied`;
    remarks.push(
      `node ${node} is moving ${group} from ${from} to ${to}${isAutomatic ? "" : " on request"}: ${progress}`,
    );
  } else if (failedMove !== undefined) {
    const { group, to, code, message } = failedMove;
    remarks.push(`node ${node} could not move ${group} to ${to}: ${code}: ${message}`);
  }
  return remarks;
}
