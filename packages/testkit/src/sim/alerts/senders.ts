/* Devices that write while the rule runs, with wrong clocks, in batches, or rarely. */

import { hasCode, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { type AlertSite, retried } from "./alert-site.ts";
import { COLD, HOT, type ThresholdRule } from "./plant-model.ts";

export const FIELD_RULE: ThresholdRule = {
  name: "field",
  devices: "root.field.*",
  aggregate: "max",
  overMs: 6000,
  everyMs: 2000,
  receiver: "healthy",
};

/** The sparse sender completes its FOR only in the seeds in which it sends more often than every 12 s. */
export const SPARSE_RULE: ThresholdRule = { ...FIELD_RULE, name: "sparse", devices: "root.field.sparse", forMs: 6000 };

const TWO_HOURS_MS = 7_200_000;
const OFFLINE_MS = 12_000;
const FORGOTTEN_MS = 20_000;

export interface Reading {
  /** The timestamp, by the device's clock. */
  readonly timeMs: number;
  readonly value: number;
  /** When the device wants to upload it. */
  readonly dueMs: number;
  /** The point became visible between these two times. */
  sentMs: number;
  acknowledgedMs: number;
  /** The rule's last run that the meta group had saved when the point was sent. */
  savedRunMs: number;
}

export interface Sender {
  readonly device: string;
  readonly readings: readonly Reading[];
}

interface Behavior {
  readonly stepMs: number;
  readonly clockErrorMs?: number;
  readonly uploadAt?: (takenMs: number) => number;
  /** Most readings before this time are hot. */
  readonly hotUntilMs?: number;
}

/**
 * Returns five senders, because SHOW ALERTS names no more. Each uploads its last reading by `toMs`, and one its backlog
 * at `backlogMs`.
 */
export function drawSenders(random: SeededRandom, fromMs: number, toMs: number, backlogMs: number): readonly Sender[] {
  const batchMs = random.between(9000, 14_000);
  // Some gateways send their live readings first.
  const onlineMs = backlogMs - random.pick([0, 0, 5000]);
  const behaviors: Readonly<Record<string, Behavior>> = {
    punctual: { stepMs: 2500, clockErrorMs: random.pick([-1000, 0, 3000]) },
    sparse: { stepMs: 7000 + random.below(8000) },
    early: { stepMs: 9000, clockErrorMs: TWO_HOURS_MS },
    late: random.pick<Behavior>([
      { stepMs: 4000, clockErrorMs: -random.pick([8000, 20_000, TWO_HOURS_MS]) },
      { stepMs: 2000, uploadAt: (takenMs) => toMs - Math.floor((toMs - takenMs) / batchMs) * batchMs },
      { stepMs: 2000, uploadAt: (takenMs) => Math.min(toMs, takenMs + random.pick([0, 0, 7000, 15_000])) },
      // Its first readings arrive after later episodes have resolved, so the rule can only report them.
      {
        stepMs: 2000,
        uploadAt: (takenMs) => (takenMs < fromMs + FORGOTTEN_MS ? toMs : takenMs),
        hotUntilMs: fromMs + FORGOTTEN_MS,
      },
    ]),
    interrupted: {
      stepMs: 2500,
      uploadAt: (takenMs) => (takenMs > onlineMs - OFFLINE_MS && takenMs < onlineMs ? backlogMs : takenMs),
    },
  };
  return Object.entries(behaviors).map(([name, { stepMs, clockErrorMs = 0, uploadAt, hotUntilMs = 0 }]) => {
    const hotChance = stepMs > FIELD_RULE.overMs ? 0.5 : 0.2;
    const readings: Reading[] = [];
    for (let takenMs = fromMs + random.below(2000); takenMs <= toMs; takenMs += stepMs)
      readings.push({
        timeMs: takenMs + clockErrorMs,
        value: random.chance(takenMs < hotUntilMs ? 0.7 : hotChance) ? HOT : COLD,
        dueMs: uploadAt?.(takenMs) ?? takenMs,
        sentMs: Number.POSITIVE_INFINITY,
        acknowledgedMs: Number.POSITIVE_INFINITY,
        savedRunMs: 0,
      });
    return { device: `root.field.${name}`, readings };
  });
}

/**
 * Pauses the senders' rule while some of their earlier readings are still to come. It takes effect between `fromMs` and
 * the returned time.
 */
export async function pauseFieldRule(site: AlertSite, fromMs: number, untilMs: number): Promise<number> {
  const { session, process } = await site.cluster.connect();
  await sleep(process.clock, Math.max(0, fromMs - site.wallMs));
  await retried(process.clock, async () => {
    try {
      await session.execute(`PAUSE ALERT ${FIELD_RULE.name} UNTIL ${untilMs}`);
    } catch (error) {
      // The end has passed during the retries.
      if (!hasCode(error, "SQL_SEMANTIC") || site.wallMs < untilMs) throw error;
    }
  });
  return site.wallMs;
}

function savedRunMs({ cluster }: AlertSite): number {
  const rules = cluster.nodes.flatMap(({ node }) => node?.cluster.metaState.alertRules ?? []);
  const copies = rules.filter(({ order }) => order.name === FIELD_RULE.name);
  return Math.max(0, ...copies.map(({ progress }) => Number(progress.last ?? 0)));
}

/** Buffers the readings while the cluster is unavailable, so faults make any sender late. */
export async function send(site: AlertSite, { device, readings }: Sender): Promise<void> {
  const { session, process } = await site.cluster.connect();
  const queue = readings.toSorted((a, b) => a.dueMs - b.dueMs);
  for (const [index, next] of queue.entries()) {
    if (Number.isFinite(next.sentMs)) continue;
    await sleep(process.clock, Math.max(0, next.dueMs - site.wallMs));
    const batch = queue.slice(index).filter(({ dueMs }) => dueMs <= Math.max(next.dueMs, site.wallMs));
    const rows = batch.map(({ timeMs, value }) => `(${timeMs}, ${value})`);
    for (const reading of batch) {
      reading.sentMs = site.wallMs;
      reading.savedRunMs = savedRunMs(site);
    }
    await retried(process.clock, () => session.execute(`INSERT INTO ${device}(time, t) VALUES ${rows.join(", ")}`));
    for (const reading of batch) reading.acknowledgedMs = site.wallMs;
  }
}
