import { type JobOrder, operate } from "@ringtide/client";
import { acceptLoss, LOSES_OTHERS } from "./accept-loss.ts";
import type { Arguments, Command } from "./command.ts";
import { followJob, jobAnswer, tryJob } from "./job.ts";
import { limitIn, numberIn, textIn } from "./values.ts";

const ALONE = ["partial", "full", "node", "from", "group", "storage-group", "limit", "dry-run"];

export const repair: Command = {
  usage: "repair",
  describe: "read all replicas and repair any damage; exits with 1 if damage or divergence remains, 2 if inconclusive",
  tellsOfDamage: true,
  options: {
    partial: { type: "boolean", conflicts: "full", describe: "copy only the damaged blocks (default)" },
    full: { type: "boolean", describe: "replace all replicas of --node with copies from the other nodes" },
    node: { type: "string", describe: "repair only the replicas of this node" },
    from: { type: "string", describe: "treat this node as correct where there is no majority" },
    "allow-damaged": {
      type: "boolean",
      implies: "from",
      describe: "DANGER: with --from, copy that node's replicas even if they have damaged files",
    },
    group: { type: "string", conflicts: "storage-group", describe: "repair only this data group, such as 'data(1,0)'" },
    "storage-group": { type: "string", describe: "repair only groups with devices of this database (also -sg)" },
    limit: { type: "string", describe: "maximum rate at which each node reads or receives, in bytes/s" },
    "dry-run": { type: "boolean", describe: "only show the known problems and the estimated time" },
    status: {
      type: "boolean",
      conflicts: [...ALONE, "stop"],
      describe: "show the progress of the last repair or verify --deep",
    },
    stop: { type: "boolean", conflicts: ALONE, describe: "stop the running repair or verify --deep" },
    "accept-loss": {
      type: "string",
      conflicts: [...ALONE, "status", "stop"],
      describe: "list the rows of this data file that no node has any more, and discard them",
    },
    yes: { type: "boolean", implies: "accept-loss", describe: "with --accept-loss, skip the confirmation" },
    [LOSES_OTHERS]: {
      type: "boolean",
      implies: "accept-loss",
      describe:
        "DANGER: with --accept-loss, proceed even if another node may still have the rows; they are lost there too",
    },
  },
  run: async (call) => {
    const { address, access, args } = call;
    if (args["status"] === true) return jobAnswer(await operate(address, { do: "job" }, access));
    if (args["stop"] === true) return jobAnswer(await operate(address, { do: "stopJob" }, access));
    const lostFile = textIn(args, "acceptLoss");
    if (lostFile !== undefined) return acceptLoss(call, lostFile);
    const order = { kind: args["full"] === true ? "full" : "partial", ...scopeIn(args) } as const;
    return args["dryRun"] === true ? tryJob(call, order) : followJob(call, order);
  },
};

/** Reads the scope and the rate limit of a job from the flags. */
function scopeIn(args: Arguments): Omit<JobOrder, "kind"> {
  const group = textIn(args, "group");
  const storageGroup = textIn(args, "storageGroup");
  return {
    ...(group !== undefined && { group }),
    ...(storageGroup !== undefined && { storageGroup }),
    ...(args["node"] !== undefined && { node: numberIn(args, "node") }),
    ...(args["from"] !== undefined && { from: numberIn(args, "from") }),
    ...(args["allowDamaged"] === true && { allowsDamaged: true }),
    ...limitIn(args),
  };
}
