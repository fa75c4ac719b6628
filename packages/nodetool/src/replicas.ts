import { operate, type ReplicasReport } from "@ringtide/client";
import { bytesText, durationText } from "@ringtide/common";
import type { Command } from "./command.ts";
import { countText } from "./text.ts";
import { numberIn } from "./values.ts";

export const replicas: Command = {
  usage: "replicas <number>",
  describe: "change the number of replicas per slot",
  run: async ({ address, access, args }) => {
    const number = numberIn(args, "number");
    const report = await operate(address, { do: "replicas", replicas: number }, access);
    return { json: { replicas: number, ...report }, text: replicasText(number, report) };
  },
};

export function replicasText(number: number, { changed, moves, bytes, ms }: ReplicasReport): string {
  if (!changed) return `the cluster is already set to ${countText(number, "replica")} per slot`;
  const left = `${countText(moves.length, "group")} to change, ${bytesText(bytes)} to copy, about ${durationText(ms)}`;
  return `changing to ${countText(number, "replica")} per slot: ${left}. nodetool moves shows the progress, and nodetool wait returns when the change is complete`;
}
