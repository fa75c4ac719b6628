import { setTimeout as pause } from "node:timers/promises";
import { operate } from "@ringtide/client";
import { printable, RingtideError } from "@ringtide/common";
import { defaultStoreIn } from "@ringtide/object-store";
import {
  destinationUrl,
  EXPORT_MODES,
  type ExportsReport,
  type ExportTask,
  type TaskReport,
  withStore,
} from "@ringtide/proto";
import type { Call, Command } from "../command.ts";
import { modeText, remarksOf } from "./text.ts";

/** How long to wait for a SyncTool to check the destination. It takes seconds unless the destination is unreachable. */
const VERDICT_MS = 15_000;
const LOOK_EVERY_MS = 250;

export const PATH_FLAG = {
  alias: "t",
  type: "string",
  demandOption: true,
  describe: "path of the exported series, such as root.plant.**",
} as const;

const STARTS: Readonly<Record<ExportTask["start"], readonly string[]>> = {
  new: [],
  exact: ["resuming exactly where the deleted task stopped"],
  compared: [
    "the tables already exist: all rows are compared once, and the deletions that the cluster still retains are applied",
  ],
};

export function exportsOf({ address, access }: Call): Promise<ExportsReport> {
  return operate(address, { do: "exports" }, access);
}

/**
 * Resolves a destination to a full URL. The default store of a SyncTool decides whether a bare path is in HDFS; if none
 * is running, the local environment does.
 */
export async function wholeUrl(given: string, { tools }: ExportsReport): Promise<string> {
  return destinationUrl(withStore(given, tools[0]?.defaultStore ?? (await defaultStoreIn(process.env))));
}

export const create: Command = {
  usage: "create",
  describe: "create a task that exports a path",
  options: {
    table: PATH_FLAG,
    mode: {
      alias: "m",
      type: "string",
      demandOption: true,
      describe: `export mode: ${EXPORT_MODES.map((name, i) => `${i} ${name}`).join(", ")}`,
    },
    ts: { type: "string", describe: "start time for mode 1, as a timestamp or a date (also -ts)" },
    dest: {
      alias: "d",
      type: "string",
      demandOption: true,
      describe: "destination: /DIR, file:///DIR, s3://… or hdfs://…",
    },
    archive: {
      type: "boolean",
      describe: "keep expired rows until they are exported",
    },
    synctool: { alias: "s", type: "string", describe: "HOST:PORT of a SyncTool; optional, as the cluster tracks them" },
  },
  run: async (call) => {
    const { address, access, args, note } = call;
    const { table: path, ts, dest, synctool } = args;
    const mode = EXPORT_MODES.find((name, i) => [name, String(i)].includes(String(args["mode"]).toUpperCase()));
    if (mode === undefined) throw new RingtideError("CONFIG_INVALID_VALUE", "-m must be 0, 1 or 2: see --help");
    const before = await exportsOf(call);
    const isArchive = args["archive"] === true;
    if (typeof synctool === "string" && before.tools.every((tool) => tool.address !== synctool))
      note(`no SyncTool is registered at ${synctool}; the active SyncTool will run the task`);
    const order = { path: String(path), mode, destination: await wholeUrl(String(dest), before) };
    const command = {
      do: "createExport",
      ...order,
      ...(typeof ts === "string" && { from: ts }),
      ...(isArchive && { isArchive }),
    } as const;
    const { task, note: pathNote, archiveNote, quotesNote, policyNote } = await operate(address, command, access);
    for (const text of [pathNote, archiveNote, quotesNote, policyNote])
      if (text !== undefined) note(printable(`note: ${text}`));
    const report = await verdictOn(task, call);
    if (report?.isAccepted === false) {
      const refusal = report.failure?.text ?? "the SyncTool cannot write to the destination";
      await operate(address, { do: "deleteExport", ...order, refusal }, access);
      throw new RingtideError("EXPORT_REFUSED", refusal);
    }
    const waits = report === undefined || report.isAccepted === true ? [] : remarksOf({ ...report, start: "new" });
    const lines = [
      `exporting ${task.path} to ${task.destination}, mode ${modeText(task)}`,
      ...STARTS[task.start],
      ...waits,
    ];
    return { json: task, text: lines.map(printable).join("\n") };
  },
};

/** Waits until a SyncTool has checked the destination. Returns undefined if the task has already ended. */
async function verdictOn({ id }: ExportTask, call: Call): Promise<TaskReport | undefined> {
  for (const untilMs = performance.now() + VERDICT_MS; ; await pause(LOOK_EVERY_MS)) {
    const { tasks, tools } = await exportsOf(call);
    const task = tasks.find((one) => one.id === id);
    if (task === undefined || task.isAccepted !== undefined || tools.length === 0 || performance.now() > untilMs)
      return task;
  }
}
