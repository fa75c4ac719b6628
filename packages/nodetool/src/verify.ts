import { operate } from "@ringtide/client";
import type { Command } from "./command.ts";
import { compareReplicas } from "./compare-replicas.ts";
import { followJob } from "./job.ts";
import { limitIn, textIn } from "./values.ts";

export const verify: Command = {
  usage: "verify",
  describe: "whether the replicas of each group agree. Exit code 1: something differs or is damaged; 2: could not tell",
  tellsOfDamage: true,
  options: {
    "storage-group": {
      type: "string",
      describe: "only groups that have devices of this storage group; -sg SG works too",
    },
    advanced: {
      type: "boolean",
      describe: "compare all that the replicas have at one position of their log, while writes go on",
    },
    deep: {
      type: "boolean",
      conflicts: "advanced",
      describe: "read every byte of all replicas again, and mend what is damaged",
    },
    limit: { type: "string", implies: "deep", describe: "the most bytes that each node reads in a second" },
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
