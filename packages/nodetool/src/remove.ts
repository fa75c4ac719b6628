import { beginRemoval, type NamedNode, operate, type PlannedMove, type RemovalReport } from "@ringtide/client";
import { asRingtideError, bytesText, durationText } from "@ringtide/common";
import type { Answer, Arguments, Call, Command } from "./command.ts";
import { countText, wrapped } from "./text.ts";
import { numberIn, textIn } from "./values.ts";

export const remove: Command = {
  usage: "remove <node> [meta-port]",
  describe: "remove a node, given its id or its host and meta port, after moving its replicas to other nodes",
  options: {
    "dry-run": { type: "boolean", default: false, describe: "only show the planned moves" },
    wait: { type: "boolean", default: true, describe: "wait until the node has left (disable with --no-wait)" },
  },
  run: async (call) => {
    try {
      return await removeNode(call);
    } catch (error) {
      return refusal(error);
    }
  },
};

/** Scripts match these answers and those below, in JSON and at the start of the text. Do not reword them. */
const ANSWERS: Readonly<Record<string, string>> = {
  CLUSTER_TOO_SMALL: "cluster too small",
  NODE_UNKNOWN: "not found",
};

function refusal(error: unknown): Answer {
  const { code, message } = asRingtideError(error);
  const answer = ANSWERS[code];
  if (answer === undefined) throw error;
  return { json: { answer, code, message }, text: `${answer}: ${message}`, isBad: true };
}

function namedNode(args: Arguments): NamedNode {
  if (args["metaPort"] === undefined) return { node: numberIn(args, "node") };
  return { host: textIn(args, "node") ?? "", metaPort: numberIn(args, "metaPort") };
}

const NOTE_MS = 10_000;

async function removeNode({ address, access, args, note }: Call): Promise<Answer> {
  const named = namedNode(args);
  if (args["dryRun"] === true) {
    const trial = await operate(address, { do: "remove", isTrial: true, ...named }, access);
    return { json: { answer: "can be removed", ...trial }, text: planText(trial) };
  }
  const { report, untilGone } = await beginRemoval(address, named, () => access, note);
  const { node, isPaused } = report;
  note(planText(report));
  if (isPaused || args["wait"] === false) {
    const text = isPaused
      ? `leaving: moves are paused, so node ${node} will leave after nodetool moves --resume`
      : `leaving: to follow the removal of node ${node}, run nodetool moves`;
    return { json: { answer: "leaving", ...report }, text };
  }
  let notedMs = performance.now();
  await untilGone(async (at) => {
    if (performance.now() - notedMs < NOTE_MS) return;
    notedMs = performance.now();
    const { missingBytes, msLeft, moves, waiting } = await operate(at, { do: "moves" }, access);
    const left = countText(moves.length + waiting.length, "group");
    note(`${left} to go, ${bytesText(missingBytes)} to copy, about ${durationText(msLeft)}`);
  });
  return { json: { answer: "removed", ...report }, text: `removed: node ${node} is no longer a member of the cluster` };
}

export function planText({ node, moves, bytes, ms, warning }: RemovalReport): string {
  const lines = moves.map(moveText);
  if (warning !== undefined) lines.push(wrapped(`warning: ${warning}`, ""));
  const copied = `${bytesText(bytes)} to copy, about ${durationText(ms)}`;
  return [`removal of node ${node}: ${countText(moves.length, "group")} to move, ${copied}`, ...lines].join("\n");
}

function moveText({ group, from, to, bytes }: PlannedMove): string {
  const what = to.length === 0 ? "drops a replica" : `moves to node ${to.join(", ")}`;
  return `  ${group} ${what}${from.length === 0 ? "" : ` from ${from.join(", ")}`}, ${bytesText(bytes)}`;
}
