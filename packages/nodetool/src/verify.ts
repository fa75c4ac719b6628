import { operate } from "@ringtide/client";
import type { Command } from "./command.ts";
import { compareReplicas } from "./compare-replicas.ts";
import { followJob } from "./job.ts";
import { limitIn, textIn } from "./values.ts";

export const verify: Command = {
  usage: "verify",
  describe: "check that the replicas of each group agree; exits with 1 on damage or divergence, 2 if inconclusive",
  tellsOfDamage: true,
  options: {
    "storage-group": {
      type: "string",
      describe: "check only groups with devices of this database (also -sg)",
    },
    advanced: {
      type: "boolean",
      describe: "compare the full content of the replicas at one log position, while writes continue",
    },
    deep: {
      type: "boolean",
      conflicts: "advanced",
      describe: "read every byte of all replicas, and repair any damage",
    },
    limit: { type: "string", implies: "deep", describe: "maximum read rate per node, in bytes/s" },
  },
  run: (call) => {
    const { address, access, args } = call;
    const storageGroup = textIn(args, "storageGroup");
    if (args["deep"] !== true) {
      const question = { storageGroup, isAdvanced: args["advanced"] === true };
      return compareReplicas((command) => operate(address, command, access), question);
    }
    const scope = storageGroup === undefined ? {} : { storageGroup };
    return followJob(call, { kind: "verify", ...scope, ...limitIn(args) });
  },
};
