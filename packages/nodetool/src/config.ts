import { type ConfigReport, operate } from "@ringtide/client";
import type { Command } from "./command.ts";

export const config: Command = {
  usage: "config",
  isForOneNode: true,
  describe: "show the configuration of the contacted node, and the source of each value",
  run: async ({ address, access }) => {
    const report = await operate(address, { do: "config" }, access);
    return { json: report, text: configText(report) };
  },
};

/** Formats the settings as a properties file, with the source of each value in a comment. */
export function configText({ node, settings }: ConfigReport): string {
  const lines = settings.map(({ key, value, source, where }) => {
    const from = source === "default" ? "" : `  # ${source === "flag" ? "flag" : where}`;
    return `${key}=${value ?? "(set, not shown)"}${from}`;
  });
  return [`# node ${node}. Values without a comment are defaults`, ...lines].join("\n");
}
