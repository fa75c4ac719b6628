import { operate } from "@ringtide/client";
import { addressText, printable } from "@ringtide/common";
import { readSyncToolFile } from "@ringtide/common/node";
import type { ExportHistory, ExportOrder } from "@ringtide/proto";
import type { Command } from "../command.ts";
import { runTool } from "../tool.ts";
import { create, exportsOf, PATH_FLAG, wholeUrl } from "./create.ts";
import { collectorsText, historyText, statusText, toolsText } from "./text.ts";

/* The program that synctool-helper.sh runs. */

function orderOfTask(usage: "delete" | "retry", describe: string, outcome: string): Command {
  return {
    ...{ usage, describe },
    options: { table: PATH_FLAG, dest: { alias: "d", type: "string", describe: "when the path has several" } },
    run: async (call) => {
      const { table, dest } = call.args;
      const named = typeof dest === "string" && { destination: await wholeUrl(dest, await exportsOf(call)) };
      const command = { do: `${usage}Export`, path: String(table), ...named } as const;
      const task = await operate<ExportOrder>(call.address, command, call.access);
      return { json: task, text: printable(`the export of ${task.path} to ${task.destination} ${outcome}`) };
    },
  };
}

const status: Command = {
  usage: "status",
  describe: "the subtasks, then the tasks. Exit code 1: one has failed",
  run: async (call) => {
    const report = await exportsOf(call);
    const { tasks } = report;
    return { json: { tasks }, text: statusText(report), isBad: tasks.some(({ state }) => state === "FAILED") };
  },
};

const toolStatus: Command = {
  usage: "tool-status",
  describe: "the SyncTools. Exit code 1: none runs",
  options: { file: { alias: "f", type: "string", describe: "only the one with this synctool.properties" } },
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
  describe: "the collectors, and the nodes beside them",
  run: async (call) => {
    const report = await exportsOf(call);
    return { json: { collectors: report.collectors }, text: collectorsText(report.collectors) };
  },
};

const history: Command = {
  usage: "history",
  describe: "the last 1,000 tasks that have ended",
  run: async ({ address, access }) => {
    const report = await operate<ExportHistory>(address, { do: "exportHistory" }, access);
    return { json: report, text: historyText(report) };
  },
};

runTool({
  script: "synctool-helper.sh",
  summary: "Exports rows to tables of Parquet files that follow the cluster.",
  commands: [
    create,
    orderOfTask(
      "delete",
      "ends a task; its tables stay",
      "has ended. Its tables stay. Created again within 7 days, it goes on exactly",
    ),
    orderOfTask("retry", "has failed subtasks go on", "goes on"),
    ...[status, toolStatus, collectors, history],
  ],
  examples: [
    ["$0 create -t 'root.plant.**' -m 2 -d s3://bucket/plant", "all rows, and from then on the new ones"],
    ["$0 create -t root.plant -m 1 -ts 2026-01-01 -d /lake", "the rows from that time on"],
    ["$0 -h 10.0.0.7 --format json status", "how far the tasks are, as JSON"],
  ],
  prepare: (argv) =>
    argv.flatMap((word, i) => (word === "-ts" ? [] : argv[i - 1] === "-ts" ? [`--ts=${word}`] : [word])),
});
