/** `fleet --dashboard`: the latency of a dashboard that several viewers refresh during a steady write load. */
import { setTimeout } from "node:timers/promises";
import { percentile } from "../figures.ts";
import { printRounds } from "../rounds.ts";
import { cpuSecondsOfAll } from "../usage.ts";
import { FIELDS, type Fleet } from "./data.ts";
import { checkResult } from "./measure.ts";
import type { FleetQuery, Question } from "./queries.ts";
import type { System } from "./system.ts";
import { MINUTE_MS, START_MS, STEP_MS } from "./times.ts";

const VIEWERS = 10;
/** Each viewer refreshes once per round. */
const ROUND_SECONDS = 10;
/** A browser's limit for one server. */
const CONNECTIONS_PER_VIEWER = 6;
const WRITES_PER_SECOND = 10;
const WARM_UP_REFRESHES = 10;

type Panel = readonly [kind: FleetQuery["kind"], fields: number, hosts: number | undefined, minutes: number];

const PANELS: readonly Panel[] = [
  ["max", 1, undefined, 5],
  ["max", 1, 40, 15],
  ["avg", 1, 40, 15],
  ...[1, 2, 5].map((fields): Panel => ["avg", fields, 8, 60]),
  ...[1, 5].map((fields): Panel => ["max", fields, 8, 60]),
  ...[1, 2, 3, 4, 5, 10].map((fields): Panel => ["avg", fields, 1, 60]),
  ...[1, 2, 3, 4, 5].map((fields): Panel => ["max", fields, 1, 60]),
  ["high", FIELDS.length, 1, 60],
];

const LABELS = {
  panelP50Ms: "panel, p50 ms",
  panelP99Ms: "panel, p99 ms",
  refreshP50Ms: "whole dashboard, p50 ms",
  refreshMaxMs: "whole dashboard, slowest ms",
  writeP99Ms: "write, p99 ms",
  cpuMsPerRefresh: "CPU ms per refresh, with the writes",
};

/** The minutes of rows that the rounds write. Each host writes one row per second of real time. */
export const dashboardMinutes = (turns: number): number => Math.ceil((turns * ROUND_SECONDS * STEP_MS) / MINUTE_MS);

/** Runs `work` at `dueMs`, or at once if that has passed. Returns the time from `dueMs` to its end. */
async function timeFrom(dueMs: number, work: () => Promise<unknown>): Promise<number> {
  await setTimeout(Math.max(0, dueMs - performance.now()));
  await work();
  return performance.now() - dueMs;
}

class Dashboard {
  readonly system: System;
  readonly #fleet: Fleet;
  /** All rows before this time are acknowledged. */
  #writtenMs: number;
  readonly #panelsMs: number[] = [];
  readonly #refreshesMs: number[] = [];
  readonly #writesMs: number[] = [];
  /** They run after a round, so that they do not delay the viewers. */
  readonly #checks: (() => void)[] = [];
  #cpuSeconds = 0;

  constructor(system: System, fleet: Fleet, writtenMs: number) {
    this.system = system;
    this.#fleet = fleet;
    this.#writtenMs = writtenMs;
  }

  async warmUp(): Promise<void> {
    for (let refresh = 0; refresh < WARM_UP_REFRESHES; refresh++) await this.#refresh(refresh % VIEWERS);
    this.#panelsMs.length = 0;
  }

  async runRound(): Promise<void> {
    const cpuBefore = cpuSecondsOfAll(this.system.pids);
    const startMs = performance.now();
    const viewers = Array.from({ length: VIEWERS }, async (_, viewer) => {
      const dueMs = startMs + (1000 * ROUND_SECONDS * viewer) / VIEWERS;
      this.#refreshesMs.push(await timeFrom(dueMs, () => this.#refresh(viewer)));
    });
    await Promise.all([this.#write(startMs), ...viewers]);
    this.#cpuSeconds += cpuSecondsOfAll(this.system.pids) - cpuBefore;
    for (const check of this.#checks.splice(0)) check();
  }

  get figures(): Record<keyof typeof LABELS, number> {
    return {
      panelP50Ms: percentile(this.#panelsMs, 0.5),
      panelP99Ms: percentile(this.#panelsMs, 0.99),
      refreshP50Ms: percentile(this.#refreshesMs, 0.5),
      refreshMaxMs: Math.max(...this.#refreshesMs),
      writeP99Ms: percentile(this.#writesMs, 0.99),
      cpuMsPerRefresh: (1000 * this.#cpuSeconds) / this.#refreshesMs.length,
    };
  }

  async #write(startMs: number): Promise<void> {
    const all = Array.from({ length: this.#fleet.hosts }, (_, host) => host);
    const parts = Map.groupBy(all, (host) => host % WRITES_PER_SECOND);
    for (let second = 0; second < ROUND_SECONDS; second++) {
      for (const [part, hosts] of parts) {
        const dueMs = startMs + 1000 * (second + part / WRITES_PER_SECOND);
        this.#writesMs.push(await timeFrom(dueMs, () => this.system.write({ timeMs: this.#writtenMs, hosts })));
      }
      this.#writtenMs += STEP_MS;
    }
  }

  async #refresh(viewer: number): Promise<void> {
    const pending = PANELS.map((panel) => this.#questionOf(panel, viewer)).values();
    const connection = async (): Promise<void> => {
      for (const question of pending) {
        const sentMs = performance.now();
        const digest = await this.system.ask(question);
        this.#panelsMs.push(performance.now() - sentMs);
        this.#checks.push(() => checkResult(this.#fleet, question, digest()));
      }
    };
    await Promise.all(Array.from({ length: CONNECTIONS_PER_VIEWER }, connection));
  }

  /** Each viewer watches other hosts, up to the newest complete timestamp. */
  #questionOf([kind, fields, hostCount, minutes]: Panel, viewer: number): Question {
    const { hosts: all } = this.#fleet;
    const first = Math.floor((viewer * all) / VIEWERS);
    return {
      name: "panel",
      language: "influxql",
      kind,
      fields: FIELDS.slice(0, fields),
      hostCount,
      hosts:
        hostCount === undefined
          ? undefined
          : Array.from({ length: Math.min(hostCount, all) }, (_, i) => (first + i) % all),
      windowMs: MINUTE_MS,
      fromMs: Math.max(START_MS, (Math.ceil(this.#writtenMs / MINUTE_MS) - minutes) * MINUTE_MS),
      toMs: this.#writtenMs,
    };
  }
}

/** The systems have the fleet's rows before `writtenMs`. Returns the figures of all rounds together, by system. */
export async function compareDashboards(
  systems: readonly System[],
  fleet: Fleet,
  writtenMs: number,
  turns: number,
): Promise<object> {
  const dashboards = systems.map((system) => new Dashboard(system, fleet, writtenMs));
  for (const dashboard of dashboards) await dashboard.warmUp();
  for (let turn = 0; turn < turns; turn++)
    for (const dashboard of turn % 2 === 0 ? dashboards : dashboards.toReversed()) await dashboard.runRound();
  const heading = `${PANELS.length} panels, ${VIEWERS} viewers, ${fleet.hosts * FIELDS.length} points/s`;
  const columns = dashboards.map(({ system, figures }) => ({ title: system.title, rounds: [figures] }));
  return printRounds(heading, LABELS, columns, 0);
}
