import type { Session } from "@ringtide/client";
import { type Clock, RingtideError, sleep } from "@ringtide/common";
import { type AlertState, parseReceivers } from "@ringtide/session";
import { EPOCH_MS } from "../../ports/sim-clock.ts";
import type { SeededRandom } from "../../random/seeded-random.ts";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import { RECOVERY_LIMIT_MS, untilNewestVersion } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";
import type { SimNode } from "../sim-node.ts";
import { Inbox } from "./inbox.ts";

/** Longer than the longest backoff plus a failover. */
const LIMIT_MS = 150_000;
const POLL_MS = 200;

const RECEIVERS = parseReceivers(`{
  "healthy": {"webhook": "http://healthy/"},
  "flaky": {"webhook": "http://flaky/"},
  "hanging": {"webhook": "http://hanging/"},
  "managers": {"alertmanager": ["http://down", "http://healthy"]}
}`);

/** The texts of a result row by column, without the null values. */
type TextRow = Readonly<Record<string, string>>;

/** Repeats an idempotent statement until it succeeds. Throws the error if that takes longer than any fault. */
export async function retried(clock: Clock, statement: () => Promise<unknown>): Promise<void> {
  const endMs = clock.monotonicMs() + RECOVERY_LIMIT_MS;
  for (;;) {
    try {
      await statement();
      return;
    } catch (error) {
      if (!(error instanceof RingtideError) || clock.monotonicMs() > endMs) throw error;
      await sleep(clock, POLL_MS);
    }
  }
}

/** A simulated cluster with receivers of alerts. All receivers share one inbox. */
export class AlertSite {
  readonly cluster: SimCluster;
  readonly random: SeededRandom;
  readonly coverage: Coverage;
  readonly inbox = new Inbox();
  /** The share of the requests to `flaky` that fail. */
  failureChance = 0;
  #session: Session | undefined;

  constructor(cluster: SimCluster, random: SeededRandom, coverage: Coverage) {
    this.cluster = cluster;
    this.random = random;
    this.coverage = coverage;
    const hang = () => new Promise<never>(() => undefined);
    const accept = (body: string) => {
      this.inbox.add(body, this.wallMs);
      return 200;
    };
    cluster.world.httpServers
      .set("healthy", ({ body }) => accept(body))
      .set("hanging", hang)
      .set("flaky", ({ body }) => {
        if (!random.chance(this.failureChance)) return accept(body);
        const failure = random.pick(["rejected request", "rejected request", "lost response", "hanging request"]);
        coverage.add(failure);
        if (failure === "rejected request") return random.pick([302, 404, 429, 503]);
        if (failure === "hanging request") return hang();
        accept(body);
        return undefined;
      });
  }

  get wallMs(): number {
    return Math.floor(EPOCH_MS + this.cluster.world.nowMs);
  }

  async start(): Promise<void> {
    for (const node of this.cluster.nodes) this.prepare(node);
    await this.cluster.form();
    await untilNewestVersion(this.cluster, LIMIT_MS);
  }

  prepare(node: SimNode): void {
    node.receivers = RECEIVERS;
  }

  async execute(sql: string): Promise<void> {
    await this.query(sql);
  }

  async query(sql: string): Promise<readonly TextRow[]> {
    this.#session ??= (await this.cluster.runFor(this.cluster.connect(), LIMIT_MS)).session;
    const result = await this.cluster.runFor(this.#session.execute(sql), LIMIT_MS);
    const rows = await this.cluster.runFor(result.toArray(), LIMIT_MS);
    return rows.map(({ values }) =>
      Object.fromEntries(
        result.columns.flatMap(({ name }, i) => (values[i] === null ? [] : [[name, String(values[i])]])),
      ),
    );
  }

  /** Returns the states of all rules without a request, or none while all nodes are down. */
  states(): readonly AlertState[] {
    const running = this.cluster.nodes.flatMap(({ node, state }) =>
      state === "runs" && node !== undefined ? node : [],
    );
    return running[0]?.sessions.alerts.states(running.map(({ cluster }) => cluster.localStatus())) ?? [];
  }

  stateOf(rule: string): AlertState | undefined {
    return this.states().find(({ name, isDropped }) => name === rule && !isDropped);
  }

  insert(device: string, value: number, timeMs = this.wallMs): Promise<void> {
    return this.execute(`INSERT INTO ${device}(time, t) VALUES (${timeMs}, ${value})`);
  }

  /** Returns the running nodes that believe that the rule is assigned to them. */
  runnersOf(rule: string): readonly SimNode[] {
    return this.cluster.nodes.filter(({ node }) =>
      node?.cluster.metaState.alertRules.some(
        (stored) => stored.order.name === rule && stored.node === node.cluster.self,
      ),
    );
  }

  async until(invariant: string, holds: () => boolean, limitMs = LIMIT_MS): Promise<void> {
    for (let waitedMs = 0; !holds(); waitedMs += POLL_MS) {
      if (waitedMs >= limitMs) throw new Violation(invariant, `not within ${limitMs} ms`);
      await this.cluster.run(POLL_MS);
    }
  }
}
