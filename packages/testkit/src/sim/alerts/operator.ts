import type { Session } from "@ringtide/client";
import { hasCode, sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { type AlertSite, retried } from "./alert-site.ts";
import { definitionOf, LIMIT, type ThresholdRule } from "./plant-model.ts";

/** A statement takes effect at an unknown time between these two. */
export interface Call {
  readonly sentMs: number;
  readonly returnedMs: number;
}

interface Change extends Call {
  /** The rule had made this run when the statement was sent. */
  readonly lastRunMs: number;
}

export interface Pause extends Change {
  /** Undefined for the whole rule. */
  readonly device: string | undefined;
  readonly untilMs: number;
  /** The later statement that ended or replaced the pause. */
  endedBy?: Call;
}

interface Replacement extends Change {
  readonly part: "limit" | "labels";
}

/** Pauses, resumes and replaces one rule at random times, and records what it knows as a client. */
export class Operator {
  readonly original: ThresholdRule;
  readonly pauses: Pause[] = [];
  current: ThresholdRule;
  /** One replacement changes the rule. The others repeat its definition, as a deployment script would. */
  replacement: Replacement | undefined;
  readonly #site: AlertSite;
  readonly #random: SeededRandom;
  readonly #devices: readonly string[];

  constructor(site: AlertSite, devices: readonly string[]) {
    this.#site = site;
    this.#random = site.random.fork();
    this.#devices = devices;
    this.original = {
      name: "managed",
      aggregate: "max",
      overMs: 2000,
      everyMs: 1000,
      forMs: this.#random.pick([0, 2000, 2500, 3000, 4000]),
      receiver: this.#random.pick(["healthy", "healthy", "flaky"]),
    };
    this.current = this.original;
  }

  /** All pauses end by `toMs`. */
  async run(toMs: number): Promise<void> {
    const random = this.#random;
    const { session, process } = await this.#site.cluster.connect();
    for (;;) {
      await sleep(process.clock, random.between(1000, 6000));
      const sentMs = this.#site.wallMs;
      if (sentMs >= toMs) return;
      const step = this.#nextStep(session, sentMs, toMs);
      await retried(process.clock, step);
    }
  }

  #nextStep(session: Session, sentMs: number, toMs: number): () => Promise<void> {
    const random = this.#random;
    const active = this.pauses.filter(({ untilMs, endedBy }) => untilMs > sentMs && endedBy === undefined);
    if (active.length > 0 && random.chance(0.3)) {
      const { device } = random.pick(active);
      return () => this.#resume(session, sentMs, device);
    }
    const lastRunMs = Number(this.#site.stateOf(this.current.name)?.lastRun ?? 0);
    if (random.chance(0.35)) {
      const part =
        this.replacement === undefined && random.chance(0.6) ? random.pick(["limit", "labels"] as const) : undefined;
      return () => this.#replace(session, part && { part, sentMs, lastRunMs });
    }
    const device = random.chance(0.5) ? random.pick(this.#devices) : undefined;
    const untilMs = Math.min(toMs, sentMs + 3000 + random.below(12_000));
    return () => this.#pause(session, { device, sentMs, lastRunMs, untilMs });
  }

  async #pause(session: Session, wanted: Omit<Pause, "returnedMs">): Promise<void> {
    const { device, sentMs, untilMs } = wanted;
    let returnedMs = Number.POSITIVE_INFINITY;
    try {
      await session.execute(`PAUSE ALERT ${this.#target(device)} UNTIL ${untilMs}`);
      returnedMs = this.#site.wallMs;
      this.#site.coverage.add(device === undefined ? "rule paused" : "instance paused");
    } catch (error) {
      // The end has passed during the retries. An earlier try may have succeeded.
      if (!hasCode(error, "SQL_SEMANTIC") || this.#site.wallMs < untilMs) throw error;
    }
    for (const pause of this.pauses) if (pause.device === device) pause.endedBy ??= { sentMs, returnedMs };
    this.pauses.push({ ...wanted, returnedMs });
  }

  async #resume(session: Session, sentMs: number, device: string | undefined): Promise<void> {
    await session.execute(`RESUME ALERT ${this.#target(device)}`);
    for (const pause of this.pauses)
      if (device === undefined || pause.device === device) pause.endedBy ??= { sentMs, returnedMs: this.#site.wallMs };
    this.#site.coverage.add("pause ended by RESUME");
  }

  async #replace(session: Session, change: Omit<Replacement, "returnedMs"> | undefined): Promise<void> {
    if (change?.part === "limit") this.current = { ...this.original, limit: LIMIT - 5 };
    if (change?.part === "labels") this.current = { ...this.original, team: "night" };
    await session.execute(`CREATE OR REPLACE ALERT ${definitionOf(this.current)}`);
    if (change !== undefined) this.replacement = { ...change, returnedMs: this.#site.wallMs };
    this.#site.coverage.add(`rule replaced: ${change?.part ?? "unchanged"}`);
  }

  #target(device: string | undefined): string {
    return device === undefined ? this.current.name : `${this.current.name} INSTANCE '${device}'`;
  }
}
