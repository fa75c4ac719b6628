import { type JobOrder, type JobReport, operate } from "@ringtide/client";
import { acceptLoss, LOSES_OTHERS } from "./accept-loss.ts";
import type { Arguments, Command } from "./command.ts";
import { followJob, jobAnswer, tryJob } from "./job.ts";
import { limitIn, numberIn, textIn } from "./values.ts";

const ALONE = ["partial", "full", "node", "from", "group", "storage-group", "limit", "dry-run"];

export const repair: Command = {
  usage: "repair",
  describe:
    "read all replicas, and mend what is damaged. Exit code 0: all is whole; 1: something differs or is damaged; 2: could not tell",
  tellsOfDamage: true,
  options: {
    partial: { type: "boolean", conflicts: "full", describe: "copy only what is damaged (the default)" },
    full: { type: "boolean", describe: "get all replicas of --node anew from the others" },
    node: { type: "string", describe: "only the replicas of this node" },
    from: { type: "string", describe: "where there is no majority, this node's replicas are good" },
    group: { type: "string", conflicts: "storage-group", describe: "only this data group, such as 'data(1,0)'" },
    "storage-group": { type: "string", describe: "only groups that have devices of it; -sg SG works too" },
    limit: { type: "string", describe: "the most bytes that each node reads or receives in a second" },
    "dry-run": { type: "boolean", describe: "only say what is known to be wrong, and how long the repair would take" },
    status: { type: "boolean", conflicts: [...ALONE, "stop"], describe: "how far the last repair or verify --deep is" },
    stop: { type: "boolean", conflicts: ALONE, describe: "end the repair or verify --deep that runs" },
    "accept-loss": {
      type: "string",
      conflicts: [...ALONE, "status", "stop"],
      describe: "say which rows of this data file no node has any more, and go on without them",
    },
    yes: { type: "boolean", implies: "accept-loss", describe: "with --accept-loss: do not ask" },
    [LOSES_OTHERS]: {
      type: "boolean",
      implies: "accept-loss",
      describe:
        "DANGER: with --accept-loss, do it even if another node may still have the rows. They are lost there, too",
    },
  },
  run: async (call) => {
    const { address, access, args } = call;
    if (args["status"] === true) return jobAnswer(await operate<JobReport>(address, { do: "job" }, access));
    if (args["stop"] === true) return jobAnswer(await operate<JobReport>(address, { do: "stopJob" }, access));
    const lostFile = textIn(args, "acceptLoss");
    if (lostFile !== undefined) return acceptLoss(call, lostFile);
    const order = { kind: args["full"] === true ? "full" : "partial", ...scopeIn(args) } as const;
    return args["dryRun"] === true ? tryJob(call, order) : followJob(call, order);
  },
};

/** Which replicas a job is about, and how fast it may be. */
function scopeIn(args: Arguments): Omit<JobOrder, "kind"> {
  const group = textIn(args, "group");
  const storageGroup = textIn(args, "storageGroup");
  return {
    ...(group !== undefined && { group }),
    ...(storageGroup !== undefined && { storageGroup }),
    ...(args["node"] !== undefined && { node: numberIn(args, "node") }),
    ...(args["from"] !== undefined && { from: numberIn(args, "from") }),
    ...limitIn(args),
  };
}
