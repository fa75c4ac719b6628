import { setTimeout as sleep } from "node:timers/promises";
import { type JobKind, type JobOrder, type JobPlan, type JobReport, operate } from "@ringtide/client";
import { bytesText, durationText, printable } from "@ringtide/common";
import { AnyNode } from "./any-node.ts";
import type { Answer, Call } from "./command.ts";
import { compareReplicas } from "./compare-replicas.ts";
import { table } from "./table.ts";
import { countText } from "./text.ts";

const LOOK_MS = 500;
const NOTE_MS = 5000;
const NAMES: Readonly<Record<JobKind, string>> = { verify: "verify --deep", partial: "repair", full: "repair --full" };

/** Starts a job and reports its progress until it ends. The job continues if this program exits. */
export async function followJob(call: Call, order: JobOrder): Promise<Answer> {
  const { address, access, note } = call;
  const nodes = await AnyNode.of(call);
  const last = await operate(address, { do: "job" }, access);
  // If a job is running, `beginJob` is rejected, so there is no plan to show.
  if (last.state !== "runs") note(planText(await operate(address, { do: "planJob", ...order }, access)));
  let report = await operate(address, { do: "beginJob", ...order }, access);
  note(
    "The job continues if you interrupt this command. nodetool repair --status shows its progress, and --stop ends it",
  );
  let notedMs = performance.now();
  for (; report.state === "runs"; report = await nodes.ask({ do: "job" })) {
    await sleep(LOOK_MS);
    if (performance.now() - notedMs < NOTE_MS) continue;
    notedMs = performance.now();
    note(progressText(report));
  }
  // The job relies on checksums and state digests, which miss changes to a replica after an entry was applied.
  const isAdvanced = order.kind === "partial" && report.state === "done";
  return joined(
    jobAnswer(report),
    await compareReplicas((question) => nodes.ask(question), { storageGroup: order.storageGroup, isAdvanced }),
  );
}

/** Dry run: shows the plan of a job and the known problems. */
export async function tryJob({ address, access }: Call, order: JobOrder): Promise<Answer> {
  const plan = await operate(address, { do: "planJob", ...order }, access);
  const compared = await compareReplicas((question) => operate(address, question, access), {
    storageGroup: order.storageGroup,
  });
  return joined({ json: { plan }, text: planText(plan) }, compared);
}

function joined(first: Answer, second: Answer): Answer {
  return {
    json: { ...(first.json as object), ...(second.json as object) },
    text: `${first.text}\n${second.text}`,
    isBad: first.isBad === true || second.isBad === true,
    isUnknown: first.isUnknown === true || second.isUnknown === true,
  };
}

function planText({ kind, nodes, ms, contested }: JobPlan): string {
  const verb = kind === "full" ? "will receive" : "will read";
  const lines = nodes.map(({ node, isPresent, bytes }) =>
    isPresent ? `  node ${node} ${verb} ${bytesText(bytes)}` : `  node ${node} is not responding`,
  );
  const noMajority = `replicas of ${contested.join(", ")} diverged and there is no majority: choose the correct node with --from`;
  const time = `${NAMES[kind]} will take about ${durationText(ms)}:`;
  return [time, ...lines, ...(contested.length > 0 ? [noMajority] : [])].join("\n");
}

/** Returns one line for a running job, and one for each node that is waiting. */
function progressText({ nodes }: JobReport): string {
  const running = nodes.filter(({ state }) => state === "runs");
  const sum = (numbers: readonly number[]) => numbers.reduce((total, one) => total + one, 0);
  const left = bytesText(sum(running.map(({ leftBytes }) => leftBytes)));
  const rate = bytesText(sum(running.map(({ bytesPerSecond }) => bytesPerSecond)));
  const time = durationText(Math.max(0, ...running.map(({ msLeft }) => msLeft)));
  const isMeasured = running.some(({ bytesPerSecond }) => bytesPerSecond > 0);
  return [`${left} left${isMeasured ? `, ${rate}/s, about ${time}` : ""}`, ...waitLines(nodes)].join("\n");
}

function waitLines(nodes: JobReport["nodes"]): readonly string[] {
  return nodes.flatMap(({ node, waitsFor }) =>
    waitsFor === undefined ? [] : [`node ${node} is waiting: ${printable(waitsFor)}`],
  );
}

export function jobAnswer(report: JobReport): Answer {
  const { kind, damages, nodes } = report;
  return {
    json: { job: report },
    text: jobText(report),
    // verify must report a bad disk even if the file has since been repaired.
    isBad: damages.some(({ isMended }) => !isMended || kind === "verify"),
    isUnknown: nodes.some(({ state }) => state !== "done"),
  };
}

function jobText({ state, kind = "verify", since, nodes, damages }: JobReport): string {
  if (state === "none") return "no verify --deep or repair job has been started";
  const rows = table(["Node", "State", "Done", "Left", "Rate", "Time left"]);
  for (const one of nodes) {
    const { node, doneBytes, leftBytes, bytesPerSecond, msLeft } = one;
    const pace = [`${bytesText(bytesPerSecond)}/s`, one.state === "runs" ? durationText(msLeft) : ""];
    const progress = one.state === "unknown" ? ["", "", "", ""] : [bytesText(doneBytes), bytesText(leftBytes), ...pace];
    rows.push([node, one.state, ...progress]);
  }
  const unknown = nodes.filter((one) => one.state === "unknown").length;
  const away = `inconclusive for ${countText(unknown, "node")}: not responding`;
  return [
    `${NAMES[kind]}, started ${since}: ${state}`,
    rows.toString(),
    ...damages.map(damageText),
    ...waitLines(nodes),
    ...(unknown > 0 ? [away] : []),
  ].join("\n");
}

function damageText({ node, what, group, text, isMended, trouble }: JobReport["damages"][number]): string {
  const state = isMended ? ", now repaired" : trouble === undefined ? "" : `, and cannot be repaired now: ${trouble}`;
  if (what === "file") return printable(`damaged: ${text} of ${group} on node ${node}${state}`);
  const name = what === "log" ? "the log" : "the key-value store";
  const advice = isMended ? state : `. Restart node ${node} to recover the lost data from the other nodes`;
  return printable(`damaged: ${name} of node ${node}: ${text}${advice}`);
}
