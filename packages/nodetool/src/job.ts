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

/** Begins a job, and follows it to its end. It goes on when this program ends before. */
export async function followJob(call: Call, order: JobOrder): Promise<Answer> {
  const { address, access, note } = call;
  const nodes = await AnyNode.of(call);
  const last = await operate<JobReport>(address, { do: "job" }, access);
  // While one runs, the order is refused.
  if (last.state !== "runs") note(planText(await operate<JobPlan>(address, { do: "planJob", ...order }, access)));
  let report = await operate<JobReport>(address, { do: "beginJob", ...order }, access);
  note("It goes on if you end this program: nodetool repair --status shows how far it is, --stop ends it");
  let notedMs = performance.now();
  for (; report.state === "runs"; report = await nodes.ask<JobReport>({ do: "job" })) {
    await sleep(LOOK_MS);
    if (performance.now() - notedMs < NOTE_MS) continue;
    notedMs = performance.now();
    note(progressText(report));
  }
  // The job goes by checksums and state digests. They do not show what has changed in a replica after it was applied.
  const isAdvanced = order.kind === "partial" && report.state === "done";
  return joined(
    jobAnswer(report),
    await compareReplicas((question) => nodes.ask(question), { storageGroup: order.storageGroup, isAdvanced }),
  );
}

/** Says what the order would do, and what is known to be wrong. */
export async function tryJob({ address, access }: Call, order: JobOrder): Promise<Answer> {
  const plan = await operate<JobPlan>(address, { do: "planJob", ...order }, access);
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
  const verb = kind === "full" ? "receives" : "reads";
  const lines = nodes.map(({ node, isPresent, bytes }) =>
    isPresent ? `  node ${node} ${verb} ${bytesText(bytes)}` : `  node ${node} does not answer, or is too old for this`,
  );
  const noMajority = `replicas differ without a majority in ${contested.join(", ")}: say which node is good with --from`;
  const time = `${NAMES[kind]} takes about ${durationText(ms)}:`;
  return [time, ...lines, ...(contested.length > 0 ? [noMajority] : [])].join("\n");
}

/** One line about a job that runs, and one for each node that stands still. */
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
    waitsFor === undefined ? [] : [`node ${node} waits: ${printable(waitsFor)}`],
  );
}

export function jobAnswer(report: JobReport): Answer {
  const { kind, damages, nodes } = report;
  return {
    json: { job: report },
    text: jobText(report),
    // Whoever verifies wants to hear of a bad disk, also when its file is whole again by now.
    isBad: damages.some(({ isMended }) => !isMended || kind === "verify"),
    isUnknown: nodes.some(({ state }) => state !== "done"),
  };
}

function jobText({ state, kind = "verify", since, nodes, damages }: JobReport): string {
  if (state === "none") return "nobody has ordered nodetool verify --deep or nodetool repair";
  const rows = table(["Node", "State", "Done", "Left", "Rate", "Time left"]);
  for (const one of nodes) {
    const { node, doneBytes, leftBytes, bytesPerSecond, msLeft } = one;
    const pace = [`${bytesText(bytesPerSecond)}/s`, one.state === "runs" ? durationText(msLeft) : ""];
    const progress = one.state === "unknown" ? ["", "", "", ""] : [bytesText(doneBytes), bytesText(leftBytes), ...pace];
    rows.push([node, one.state, ...progress]);
  }
  const unknown = nodes.filter((one) => one.state === "unknown").length;
  const away = `could not tell of ${countText(unknown, "node")}: not there, or too old for this`;
  return [
    `${NAMES[kind]}, since ${since}: ${state}`,
    rows.toString(),
    ...damages.map(damageText),
    ...waitLines(nodes),
    ...(unknown > 0 ? [away] : []),
  ].join("\n");
}

function damageText({ node, what, group, text, isMended, trouble }: JobReport["damages"][number]): string {
  const state = isMended ? ", mended since" : trouble === undefined ? "" : `, and cannot be mended now: ${trouble}`;
  if (what === "file") return printable(`damaged: ${text} of ${group} on node ${node}${state}`);
  const name = what === "log" ? "the log" : "the key-value store";
  const advice = isMended ? state : `. Start node ${node} again: it gets what it has lost from the others`;
  return printable(`damaged: ${name} of node ${node}: ${text}${advice}`);
}
