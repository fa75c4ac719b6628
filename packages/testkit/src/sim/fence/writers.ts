import type { Session } from "@ringtide/client";
import { RingtideError, sleep } from "@ringtide/common";
import type { Process } from "../../ports/world.ts";
import { Violation } from "../checks/violation.ts";
import { RECOVERY_LIMIT_MS } from "../plain-cluster.ts";
import type { SimCluster } from "../sim-cluster.ts";
import { clientAddress } from "../sim-config.ts";
import type { SimNode } from "../sim-node.ts";

/** Enough for most groups to have one. */
const DEVICES = 24;
const PAUSE_MS = 200;
const TIMEOUTS = { openTimeoutMs: 1000, requestTimeoutMs: 1000, retryTimeoutMs: 1000 };

export interface AcknowledgedRow {
  /** Unique among all rows. */
  readonly time: number;
  readonly node: SimNode;
  readonly sentMs: number;
}

/** Writes rows at single nodes, and records which node acknowledged each. */
export class Writers {
  readonly acknowledged: AcknowledgedRow[] = [];
  readonly #cluster: SimCluster;
  readonly #invariant: string;
  readonly #running: Promise<void>[] = [];
  #lastTime = 0;
  #isStopped = false;

  /** `invariant` is the one that a missing row violates. */
  constructor(cluster: SimCluster, invariant: string) {
    this.#invariant = invariant;
    this.#cluster = cluster;
  }

  /** Starts a writer that can reach only this node. */
  start(node: SimNode): void {
    const cluster = this.#cluster;
    const process = cluster.addClientProcess();
    const others = cluster.nodes.filter((other) => other !== node).map(({ name }) => name);
    cluster.world.network.partition([process.owner.name], others);
    const running = this.#keepWriting(node, process);
    running.catch(() => undefined); // `stop` throws the error
    this.#running.push(running);
  }

  async #keepWriting(node: SimNode, process: Process): Promise<void> {
    const options = { addresses: [clientAddress(node.name)], ...TIMEOUTS };
    let session: Session | undefined;
    while (!this.#isStopped) {
      try {
        session ??= (await this.#cluster.connect(options, process)).session;
        await this.#write(session, node);
      } catch (error) {
        if (!(error instanceof RingtideError) || error.code === "INTERNAL") throw error;
        // The session would spend its time on the nodes that it cannot reach.
        session?.close().catch(() => undefined);
        session = undefined;
      }
      await sleep(process.clock, PAUSE_MS);
    }
  }

  async #write(session: Session, node: SimNode): Promise<void> {
    const time = ++this.#lastTime;
    const sentMs = this.#cluster.world.nowMs;
    await session.execute(`INSERT INTO root.plant.d${time % DEVICES}(time, v) VALUES (${time}, 1)`);
    this.acknowledged.push({ time, node, sentMs });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#cluster.runFor(Promise.all(this.#running), RECOVERY_LIMIT_MS);
  }

  /** Writes a row to every device. No other writer may be running. */
  writeEveryDevice(node: SimNode): Promise<void> {
    return this.#withSession(node, async (session) => {
      for (let i = 0; i < DEVICES; i++) await this.#write(session, node);
    });
  }

  /** Throws unless a strong read at the node returns all of these rows. */
  requireRows(node: SimNode, rows: readonly AcknowledgedRow[]): Promise<void> {
    return this.#withSession(node, async (session) => {
      const result = await session.execute("SELECT v FROM root.plant.*", { consistency: "strong" });
      const found = new Set((await result.toArray()).map(({ time }) => Number(time)));
      const missing = rows.filter(({ time }) => !found.has(time));
      if (missing.length === 0) return;
      const names = [...new Set(missing.map((row) => row.node.name))].join(", ");
      throw new Violation(
        this.#invariant,
        `a strong read at ${node.name} lacks ${missing.length} of ${rows.length} rows, acknowledged by ${names}`,
      );
    });
  }

  async #withSession(node: SimNode, use: (session: Session) => Promise<void>): Promise<void> {
    const cluster = this.#cluster;
    const connecting = cluster.connect({ addresses: [clientAddress(node.name)] });
    const { session } = await cluster.runFor(connecting, RECOVERY_LIMIT_MS);
    try {
      await cluster.runFor(use(session), RECOVERY_LIMIT_MS);
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
      throw new Violation("the survivors serve every group", `${node.name}: ${error.code}: ${error.message}`);
    }
    await cluster.runFor(session.close(), RECOVERY_LIMIT_MS);
  }
}
