import { operate } from "@ringtide/client";
import { addressText, printable } from "@ringtide/common";
import { readSyncToolFile } from "@ringtide/common/node";
import type { Command } from "../command.ts";
import { runTool } from "../tool.ts";
import { create, exportsOf, PATH_FLAG, wholeUrl } from "./create.ts";
import { collectorsText, historyText, statusText, toolsText } from "./text.ts";

/* Entry point of synctool-helper.sh. */

function orderOfTask(usage: "delete" | "retry", describe: string, outcome: string): Command {
  return {
    ...{ usage, describe },
    options: { table: PATH_FLAG, dest: { alias: "d", type: "string", describe: "destination, if ambiguous" } },
    run: async (call) => {
      const { table, dest } = call.args;
      const named = typeof dest === "string" && { destination: await wholeUrl(dest, await exportsOf(call)) };
      const command = { do: `${usage}Export`, path: String(table), ...named } as const;
      const task = await operate(call.address, command, call.access);
      return { json: task, text: printable(`the export of ${task.path} to ${task.destination} ${outcome}`) };
    },
  };
}

const status: Command = {
  usage: "status",
  describe: "show subtasks and tasks; exits with 1 if a task has failed",
  run: async (call) => {
    const report = await exportsOf(call);
    const { tasks, pausedArchives } = report;
    const json = { tasks, ...(pausedArchives.length > 0 && { pausedArchives }) };
    return { json, text: statusText(report), isBad: tasks.some(({ state }) => state === "FAILED") };
  },
};

const toolStatus: Command = {
  usage: "tool-status",
  describe: "list the SyncTools; exits with 1 if none is running",
  options: { file: { alias: "f", type: "string", describe: "show only the SyncTool with this synctool.properties" } },
  run: async (call) => {
    const { file } = call.args;
    const config = typeof file === "string" ? readSyncToolFile({ path: file, flags: {} }).config : undefined;
    const own = config && addressText({ host: config["server.host"], port: config["server.port"] });
    const tools = (await exportsOf(call)).tools.filter(({ address }) => own === undefined || address === own);
    return { json: { tools }, text: toolsText(tools), isBad: tools.length === 0 };
  },
};

const collectors: Command = {
  usage: "collectors",
  describe: "list the collectors and their nodes",
  run: async (call) => {
    const report = await exportsOf(call);
    return { json: { collectors: report.collectors }, text: collectorsText(report.collectors) };
  },
};

const history: Command = {
  usage: "history",
  describe: "list the last 1,000 tasks that have ended",
  run: async ({ address, access }) => {
    const report = await operate(address, { do: "exportHistory" }, access);
    return { json: report, text: historyText(report) };
  },
};

runTool({
  script: "synctool-helper.sh",
  summary: "Manage tasks that continuously export rows to tables of Parquet files.",
  commands: [
    create,
    orderOfTask(
      "delete",
      "delete a task and keep its tables",
      "has ended, and its tables are kept. If you recreate it within 7 days, it resumes exactly where it stopped",
    ),
    orderOfTask("retry", "retry the failed subtasks of a task", "is resuming"),
    ...[status, toolStatus, collectors, history],
  ],
  examples: [
    ["$0 create -t 'root.plant.**' -m 2 -d s3://bucket/plant", "export existing and new rows"],
    ["$0 create -t root.plant -m 1 -ts 2026-01-01 -d /lake", "export rows from a start time"],
    ["$0 -h 10.0.0.7 --format json status", "show task progress as JSON"],
  ],
  prepare: (argv) =>
    argv.flatMap((word, i) => (word === "-ts" ? [] : argv[i - 1] === "-ts" ? [`--ts=${word}`] : [word])),
});
