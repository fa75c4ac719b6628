import { setTimeout as pause } from "node:timers/promises";
import { operate } from "@ringtide/client";
import { printable, RingtideError } from "@ringtide/common";
import { defaultStoreIn } from "@ringtide/object-store";
import {
  type CreatedExport,
  destinationUrl,
  EXPORT_MODES,
  type ExportsReport,
  type ExportTask,
  type TaskReport,
  withStore,
} from "@ringtide/proto";
import type { Call, Command } from "../command.ts";
import { modeText, remarksOf } from "./text.ts";

/** A SyncTool looks at a destination within seconds, unless that is away. */
const VERDICT_MS = 15_000;
const LOOK_EVERY_MS = 250;

export const PATH_FLAG = {
  alias: "t",
  type: "string",
  demandOption: true,
  describe: "the series, such as root.plant.**",
} as const;

const STARTS: Readonly<Record<ExportTask["start"], readonly string[]>> = {
  new: [],
  exact: ["it goes on exactly where the deleted task was"],
  compared: ["its tables were there before: all rows are compared once, and deletions in between are missing"],
};

export function exportsOf({ address, access }: Call): Promise<ExportsReport> {
  return operate<ExportsReport>(address, { do: "exports" }, access);
}

/** The whole URL. Whether a bare path is in HDFS is for the SyncTool to say. Without one, for the environment here. */
export async function wholeUrl(given: string, { tools }: ExportsReport): Promise<string> {
  return destinationUrl(withStore(given, tools[0]?.defaultStore ?? (await defaultStoreIn(process.env))));
}

export const create: Command = {
  usage: "create",
  describe: "begins to export a path",
  options: {
    table: PATH_FLAG,
    mode: {
      alias: "m",
      type: "string",
      demandOption: true,
      describe: EXPORT_MODES.map((name, i) => `${i} ${name}`).join(", "),
    },
    ts: { type: "string", describe: "also -ts; with mode 1: the first time, as a number or a date" },
    dest: { alias: "d", type: "string", demandOption: true, describe: "/folder, file:///folder, s3://… or hdfs://…" },
    synctool: { alias: "s", type: "string", describe: "HOST:PORT of a SyncTool. Not needed: the cluster knows them" },
  },
  run: async (call) => {
    const { address, access, args, note } = call;
    const { table: path, ts, dest, synctool } = args;
    const mode = EXPORT_MODES.find((name, i) => [name, String(i)].includes(String(args["mode"]).toUpperCase()));
    if (mode === undefined) throw new RingtideError("CONFIG_INVALID_VALUE", "-m has to be 0, 1 or 2: see --help");
    const before = await exportsOf(call);
    if (typeof synctool === "string" && before.tools.every((tool) => tool.address !== synctool))
      note(`the cluster knows no SyncTool at ${synctool}. Whichever works takes the task`);
    const order = { path: String(path), mode, destination: await wholeUrl(String(dest), before) };
    const command = { do: "createExport", ...order, ...(typeof ts === "string" && { from: ts }) } as const;
    const { task, note: pathNote } = await operate<CreatedExport>(address, command, access);
    if (pathNote !== undefined) note(printable(`note: ${pathNote}`));
    const report = await verdictOn(task, call);
    if (report?.isAccepted === false) {
      const refusal = report.failure?.text ?? "the SyncTool cannot write there";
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

/** Waits until a SyncTool has looked at the destination. Undefined: the task has ended already. */
async function verdictOn({ id }: ExportTask, call: Call): Promise<TaskReport | undefined> {
  for (const untilMs = performance.now() + VERDICT_MS; ; await pause(LOOK_EVERY_MS)) {
    const { tasks, tools } = await exportsOf(call);
    const task = tasks.find((one) => one.id === id);
    if (task === undefined || task.isAccepted !== undefined || tools.length === 0 || performance.now() > untilMs)
      return task;
  }
}
