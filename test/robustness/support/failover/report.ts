import { printColumns } from "../../../../bench/support/figures.ts";
import { summarise } from "../summary.ts";
import type { Caller, Period } from "./caller.ts";
import type { HeldFault } from "./faults.ts";

const STALL_TARGET_MS = 3500;
const HUNG_DISK_STALL_TARGET_MS = 5500;
/** A caller's latency is back to normal if it is at most twice that before the fault, plus this allowance for noise. */
const LATENCY_NOISE_MS = 25;
/** The last part of a fault, in which the latency is measured again. */
const LATE_SHARE = 0.2;

/** When each phase of one fault began, and when the last one ended. */
export interface Phases {
  readonly baselineMs: number;
  readonly faultMs: number;
  readonly healedMs: number;
  readonly endMs: number;
}

/** One figure, over all callers. */
interface OverCallers {
  readonly medianMs: number;
  readonly worstMs: number;
  readonly worstCaller: string;
}

interface Timings {
  readonly callers: number;
  /** A caller's longest wait for one batch during the fault, including retries. */
  readonly stall: OverCallers;
  readonly stallAfter: OverCallers;
  /** A caller's median wait for a batch. */
  readonly latencyBefore: OverCallers;
  readonly latencyLate: OverCallers;
  /** Describes the callers whose latency did not return to normal during the fault. */
  readonly stillSlow: readonly string[];
}

export interface FaultReport extends Timings {
  readonly name: HeldFault;
  readonly node: number;
  /** From the end of the fault until all nodes have caught up and accept writes. */
  readonly recoveryMs: number;
  readonly retries: number;
  readonly acknowledgedRows: number;
  readonly lostRows: number;
}

export interface ClusterReport {
  readonly name: string;
  readonly faults: readonly FaultReport[];
  /** Why the run ended before its last fault. */
  readonly problem?: string;
}

type History = Pick<Caller, "name" | "waits">;

/** The waits that overlap a period, up to its end. A caller that is stuck throughout therefore has one long wait. */
function waitsDuring({ waits }: History, fromMs: number, toMs: number): Period[] {
  return waits
    .filter((wait) => wait.toMs > fromMs && wait.fromMs < toMs)
    .map((wait) => ({ fromMs: wait.fromMs, toMs: Math.min(wait.toMs, toMs) }));
}

function stallMs(caller: History, fromMs: number, toMs: number): number {
  return summarise(waitsDuring(caller, fromMs, toMs).map((wait) => wait.toMs - Math.max(wait.fromMs, fromMs))).max;
}

function latencyMs(caller: History, fromMs: number, toMs: number): number {
  const waits = waitsDuring(caller, fromMs, toMs);
  // A period that is shorter than the interval between batches may contain none.
  const samples = waits.length > 0 ? waits : waitsDuring(caller, 0, toMs).slice(-1);
  return summarise(samples.map((wait) => wait.toMs - wait.fromMs)).median;
}

export function timingsOf(callers: readonly History[], { baselineMs, faultMs, healedMs, endMs }: Phases): Timings {
  const overCallers = (figureOf: (caller: History) => number): OverCallers => {
    const figures = callers.map(figureOf);
    const { median, max } = summarise(figures);
    return { medianMs: median, worstMs: max, worstCaller: callers[figures.indexOf(max)]?.name ?? "" };
  };
  const beforeMs = (caller: History): number => latencyMs(caller, baselineMs, faultMs);
  const lateMs = (caller: History): number => latencyMs(caller, healedMs - LATE_SHARE * (healedMs - faultMs), healedMs);
  return {
    callers: callers.length,
    stall: overCallers((caller) => stallMs(caller, faultMs, healedMs)),
    stallAfter: overCallers((caller) => stallMs(caller, healedMs, endMs)),
    latencyBefore: overCallers(beforeMs),
    latencyLate: overCallers(lateMs),
    stillSlow: callers
      .filter((caller) => lateMs(caller) > 2 * beforeMs(caller) + LATENCY_NOISE_MS)
      .map((caller) => `${caller.name} (${beforeMs(caller)} ms, then ${lateMs(caller)} ms)`),
  };
}

function missesOf({ name, stall, stillSlow, lostRows }: FaultReport): string[] {
  const targetMs = name === "hang" ? HUNG_DISK_STALL_TARGET_MS : STALL_TARGET_MS;
  const misses: string[] = [];
  if (stall.medianMs > targetMs) misses.push(`the median stall of ${stall.medianMs} ms exceeds ${targetMs} ms`);
  if (stillSlow.length > 0) misses.push(`latency stayed high for ${stillSlow.join(", ")}`);
  if (lostRows > 0) misses.push(`${lostRows} acknowledged rows are lost`);
  return misses;
}

export function missedTargets({ name, faults, problem }: ClusterReport): string[] {
  const misses = faults.flatMap((fault) => missesOf(fault).map((miss) => `${name}, ${fault.name}: ${miss}`));
  return problem === undefined ? misses : [...misses, `${name}: the run did not finish`];
}

export function printReport({ name, faults, problem }: ClusterReport): void {
  const pair = ({ medianMs, worstMs }: OverCallers): string => `${medianMs} / ${worstMs}`;
  const columns: Readonly<Record<string, (fault: FaultReport) => string>> = {
    fault: (fault) => fault.name,
    stall: ({ stall }) => pair(stall),
    "worst stall": ({ stall }) => stall.worstCaller,
    "latency before": ({ latencyBefore }) => pair(latencyBefore),
    "late in fault": ({ latencyLate }) => pair(latencyLate),
    recovery: ({ recoveryMs }) => String(recoveryMs),
    "stall after": ({ stallAfter }) => pair(stallAfter),
    retries: ({ retries }) => String(retries),
    "rows lost": ({ lostRows, acknowledgedRows }) => `${lostRows} of ${acknowledgedRows}`,
    targets: (fault) => (missesOf(fault).length === 0 ? "met" : "missed"),
  };
  console.log(`${name}: times in ms, of the median caller / the worst caller`);
  printColumns([Object.keys(columns), ...faults.map((fault) => Object.values(columns).map((cellOf) => cellOf(fault)))]);
  if (problem !== undefined) console.log(`PROBLEM: ${problem}`);
  console.log();
}
