import { writeFileSync } from "node:fs";
import type { Session } from "@ringtide/client";
import type { SeededRandom } from "@ringtide/testkit";
import { listenForAlerts, type ReceivedAlert } from "../../../support/alert-receiver.ts";
import { type Journal, TransientError } from "./journal.ts";
import { addToWindow, type Points, WINDOW_MS } from "./model.ts";
import type { Site } from "./site.ts";
import { addRows, type TabletRow, tabletOf } from "./streams.ts";

export const OVENS = "root.ovens";
const NAMES = ["d0", "d1", "d2"];
const STEP_MS = 1000;
/** The time that the insert may take before the first row is due. */
const LEAD_MS = 20_000;
/** Longer than a failover, so that an episode is delivered before the next one begins. */
const MIN_PHASE_MS = 40_000;

const RULES = [
  `CREATE ALERT hot ON ${OVENS}.* WHEN last_value(v) > 90 OVER 10s EVERY 5s NOTIFY soak`,
  // Each window is computed once, so a run that is lost in a failover leaves a gap.
  `CREATE CONTINUOUS QUERY ovens BEGIN
    SELECT sum(v) INTO root.sums.ovens.\${2}(v) FROM ${OVENS}.* GROUP BY time(${WINDOW_MS}ms) ALIGN BY DEVICE END`,
];

/** A period [from, to) in which a device is above the alert's limit. */
export interface Episode {
  readonly device: string;
  readonly from: number;
  readonly to: number;
}

/** Each episode must fire and resolve with one start time, and nothing else may fire. Messages may be repeated. */
export function alertDifferences(episodes: readonly Episode[], alerts: readonly ReceivedAlert[]): string[] {
  const differences: string[] = [];
  const unexpected = new Set(alerts);
  const isWithin = (date: string, from: number, to: number): boolean =>
    Date.parse(date) >= from && Date.parse(date) < to;
  for (const { device, from, to } of episodes) {
    const own = alerts.filter(({ labels, startsAt }) => labels["device"] === device && isWithin(startsAt, from, to));
    for (const alert of own) unexpected.delete(alert);
    const name = `the episode of ${device} from ${new Date(from).toISOString()} to ${new Date(to).toISOString()}`;
    for (const status of ["firing", "resolved"])
      if (!own.some((alert) => alert.status === status)) differences.push(`${name} has no ${status} message`);
    if (new Set(own.map(({ startsAt }) => startsAt)).size > 1) differences.push(`${name} started more than once`);
    for (const { status, endsAt } of own)
      if (status === "resolved" && !isWithin(endsAt, to, to + MIN_PHASE_MS))
        differences.push(`${name} ended at ${endsAt}`);
  }
  // A fault can make several runs of the rule fail, which this alert reports.
  for (const alert of unexpected)
    if (alert.labels["alertname"] !== "RingtideAlertFailing") differences.push(`unexpected: ${JSON.stringify(alert)}`);
  return differences;
}

/**
 * Devices that an alert rule and a continuous query watch. Their rows are written in advance for the whole run, so the
 * expected results do not depend on how long a fault delays a write.
 */
export class Ovens {
  readonly #episodes: Episode[] = [];
  readonly #model: Points;
  readonly #journal: Journal;
  #alerts: readonly ReceivedAlert[] = [];

  constructor(model: Points, journal: Journal) {
    this.#model = model;
    this.#journal = journal;
  }

  async listen(site: Site): Promise<void> {
    const { host, alerts } = await listenForAlerts(site.network.here);
    this.#alerts = alerts;
    writeFileSync(site.receiversFile, JSON.stringify({ soak: { webhook: `http://${host}/` } }), { mode: 0o600 });
  }

  async start(session: Session, runMs: number, random: SeededRandom): Promise<void> {
    for (const sql of RULES) this.#journal.trace(`${sql}: ${(await session.execute(sql)).notes.join("; ")}`);
    const nowMs = Date.now();
    await session.insert(
      NAMES.map((name) => tabletOf(`${OVENS}.${name}`, this.#plan(name, nowMs + LEAD_MS, nowMs + runMs, random))),
    );
    if (Date.now() > nowMs + LEAD_MS) throw new Error("the machine is too busy: the first insert took too long");
  }

  #plan(name: string, startMs: number, endMs: number, random: SeededRandom): TabletRow[] {
    const device = `${OVENS}.${name}`;
    const rows: TabletRow[] = [];
    for (let from = startMs, phase = 0; from < endMs; phase++) {
      const to = Math.min(endMs, from + MIN_PHASE_MS + random.below(30) * STEP_MS);
      // The last phase is cold, so that every episode resolves.
      const isHot = phase % 2 === 0 && to < endMs;
      if (isHot) this.#episodes.push({ device, from, to });
      for (let time = from; time < to; time += STEP_MS)
        rows.push({ time, v: (isHot ? 95 : 20) + random.below(100) / 4, s: `phase ${phase}` });
      from = to;
    }
    addRows(this.#model, device, rows);
    for (const { time, v } of rows) addToWindow(this.#model, `root.sums.ovens.${name}.v`, time, v);
    return rows;
  }

  /** Checks the episodes that ended before a time. */
  checkAlerts(beforeMs: number): void {
    const due = this.#episodes.filter(({ to }) => to < beforeMs);
    const later = this.#episodes.filter(({ to }) => to >= beforeMs);
    const alerts = this.#alerts.filter(
      ({ labels, startsAt }) =>
        !later.some(({ device, from }) => device === labels["device"] && from <= Date.parse(startsAt)),
    );
    const differences = alertDifferences(due, alerts);
    if (differences.length > 0) throw new TransientError(differences.join("\n"));
    this.#journal.counts["alert episodes"] = due.length;
  }
}
