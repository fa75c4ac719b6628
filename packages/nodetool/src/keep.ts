import { operate } from "@ringtide/client";
import type { Command } from "./command.ts";
import { numberIn } from "./values.ts";

export const keep: Command = {
  usage: "keep <node>",
  describe: "cancel the removal of a node that has not left yet",
  run: async ({ address, access, args }) => {
    const node = numberIn(args, "node");
    const { changed } = await operate(address, { do: "keep", node }, access);
    const text = changed
      ? `node ${node} stays in the cluster, and will receive replicas again as needed`
      : `node ${node} was not leaving`;
    return { json: { node, changed }, text };
  },
};
