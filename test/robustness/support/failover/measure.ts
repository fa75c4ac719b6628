import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@ringtide/testkit/testing";
import { Caller } from "./caller.ts";
import { type HeldFault, inject, isLinkFault } from "./faults.ts";
import { type FaultReport, type Phases, timingsOf } from "./report.ts";
import type { System } from "./system.ts";

const BASELINE_MS = 6000;
const MAX_PRINTED_ERRORS = 3;

export interface Schedule {
  readonly faults: readonly HeldFault[];
  readonly holdMs: number;
  /** How long the callers continue after the cluster has recovered. */
  readonly afterMs: number;
}

/** Holds each fault in turn, and yields its figures. Throws if the cluster does not recover. */
export async function* measureFaults(
  system: System,
  { faults, holdMs, afterMs }: Schedule,
  log: (text: string) => void,
): AsyncGenerator<FaultReport> {
  const callers = system.endpoints.map((endpoint, i, all) => new Caller(endpoint, i / all.length));
  let node = 0;
  for (const fault of faults) {
    // New connections bring each session of the client library back to its own node.
    for (const caller of callers) caller.start();
    await untilAllWrite(callers);
    const baselineMs = performance.now();
    await sleep(BASELINE_MS);

    node = await nextLeader(system, node);
    const excluded = callers.filter(
      ({ endpoint }) => endpoint.isPinned && endpoint.node === node && !isLinkFault(fault),
    );
    const measured = callers.filter((caller) => !excluded.includes(caller));
    await stopAll(excluded);
    log(`${fault} begins on node ${node}`);
    const faultMs = performance.now();
    const endFault = await inject(system, fault, node);
    // Otherwise the interval between batches would hide the beginning of the stall.
    for (const caller of measured) caller.sendNow();
    await sleep(holdMs);
    const healedMs = performance.now();
    await endFault();
    log(`${fault} ends`);

    for (const caller of excluded) caller.start();
    await Promise.all([untilAllWrite(callers), system.recovered()]);
    const recoveryMs = Math.round(performance.now() - healedMs);
    await sleep(afterMs);
    await stopAll(callers);
    const phases: Phases = { baselineMs, faultMs, healedMs, endMs: performance.now() };
    const retries = takeErrors(callers, log);
    yield {
      name: fault,
      node,
      ...timingsOf(measured, phases),
      recoveryMs,
      retries,
      ...(await checkRows(system, callers)),
    };
  }
}

/** Picks the nodes in turn, and skips those that lead nothing. */
async function nextLeader(system: System, previous: number): Promise<number> {
  const leaders = (await system.leaders()).toSorted((a, b) => a - b);
  const leader = leaders.find((node) => node > previous) ?? leaders[0];
  if (leader === undefined) throw new Error("no node leads a data group");
  return leader;
}

function untilAllWrite(callers: readonly Caller[]): Promise<void> {
  const sinceMs = performance.now();
  for (const caller of callers) caller.sendNow();
  return untilAll(callers, ({ waits }) => (waits.at(-1)?.toMs ?? 0) > sinceMs);
}

function stopAll(callers: readonly Caller[]): Promise<void> {
  for (const caller of callers) caller.stop();
  return untilAll(callers, ({ isStopped }) => isStopped);
}

async function untilAll(callers: readonly Caller[], isDone: (caller: Caller) => boolean): Promise<void> {
  try {
    await eventually("all callers get an acknowledgment", () => callers.every(isDone));
  } catch (error) {
    const waiting = callers.filter((caller) => !isDone(caller));
    const lines = waiting.map(({ name, errors }) => `${name}: ${[...errors.keys()].at(-1) ?? "no response"}`);
    throw new Error([String(error), ...lines].join("\n"));
  }
}

/** Logs examples of the errors since the last call, and returns the number of failed attempts. */
function takeErrors(callers: readonly Caller[], log: (text: string) => void): number {
  const all = callers.flatMap(({ name, errors }) => Array.from(errors, ([text, count]) => ({ name, text, count })));
  for (const { errors } of callers) errors.clear();
  all.sort((a, b) => b.count - a.count);
  for (const { name, text, count } of all.slice(0, MAX_PRINTED_ERRORS)) log(`${name} retried ${count}x after ${text}`);
  return all.reduce((sum, { count }) => sum + count, 0);
}

/** Looks on every node for all rows that were acknowledged since the cluster started. */
async function checkRows(
  system: System,
  callers: readonly Caller[],
): Promise<Pick<FaultReport, "acknowledgedRows" | "lostRows">> {
  await system.recovered();
  const stored = await Promise.all(system.pids.map((_, i) => system.storedRows(i + 1)));
  const acknowledged = callers.flatMap((caller) => caller.acknowledgedRows);
  const lost = acknowledged.filter((row) => stored.some((rows) => !rows.has(row)));
  return { acknowledgedRows: acknowledged.length, lostRows: lost.length };
}
