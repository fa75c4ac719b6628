import { operate, type UsageReport } from "@ringtide/client";
import { bytesText, printable } from "@ringtide/common";
import type { Command } from "./command.ts";
import { table } from "./table.ts";
import { wrapped } from "./text.ts";

export const usage: Command = {
  usage: "usage",
  describe: "show the devices, series, points and size of each database",
  run: async ({ address, access }) => {
    const report = await operate(address, { do: "usage" }, access);
    return { json: report, text: [usageText(report), ...trashLines(report)].join("\n") };
  },
};

const ESTIMATES =
  "Size is that of one replica's data files. Points and size are estimates: overwritten, deleted and expired points count until a compaction removes them.";

function trashLines({ trash = [] }: UsageReport): readonly string[] {
  return trash.map(({ node, directory, bytes, sharedBytes }) =>
    wrapped(
      `trash of node ${node} in ${directory}: ${bytesText(bytes)}, and ${bytesText(sharedBytes)} shared with data files`,
      "",
    ),
  );
}

function usageText({ storageGroups, notes }: UsageReport): string {
  if (storageGroups.length === 0) return "the cluster has no databases";
  const rows = table(["Database", "Devices", "Series", "Points", "Size"], {
    colAligns: ["left", "right", "right", "right", "right"],
  });
  for (const { storageGroup, devices, series, points, bytes } of storageGroups) {
    const counts = [devices, series, points].map((count) => count.toLocaleString("en-US"));
    rows.push([printable(storageGroup), ...counts, bytesText(bytes)]);
  }
  return [rows.toString(), wrapped(ESTIMATES, ""), ...notes.map((note) => wrapped(`note: ${note}`, ""))].join("\n");
}
