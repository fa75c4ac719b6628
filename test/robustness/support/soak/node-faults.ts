import { addressOf } from "@ringtide/cli";
import { fetchStatus, type NodeReport } from "@ringtide/client";
import type { SeededRandom } from "@ringtide/testkit";
import { pause } from "../load.ts";
import type { NodeProcess } from "../node-process.ts";
import type { Copies } from "./copies.ts";
import { type Journal, TransientError } from "./journal.ts";
import type { Site } from "./site.ts";

const OUTAGES = ["killed", "paused", "silenced", "cut off"] as const;
type Outage = (typeof OUTAGES)[number];
type Fault = Outage | "added" | "removed";

/** This node is never killed or removed, so that a leak has the whole run to show. */
export const LONG_LIVED_NODE = 1;
const MIN_PHASE_MS = 4000;
/** Longer than the timeouts of requests, and long enough that a returning node needs snapshots. */
const MAX_PHASE_MS = 45_000;

/** Injects faults in rounds, each of which has every kind once. At most one node is unavailable at a time. */
export class NodeFaults {
  readonly #site: Site;
  readonly #copies: Copies;
  readonly #journal: Journal;
  readonly #random: SeededRandom;
  readonly #runMs: number;

  constructor(site: Site, copies: Copies, journal: Journal, random: SeededRandom, runMs: number) {
    this.#site = site;
    this.#copies = copies;
    this.#journal = journal;
    this.#random = random;
    this.#runMs = runMs;
  }

  /** Always completes the first round. */
  async run(): Promise<void> {
    const untilMs = performance.now() + this.#runMs;
    for (let round = 0; ; round++)
      for (const fault of this.#planRound()) {
        if (round > 0 && performance.now() > untilMs) return;
        await this.#letPhasePass();
        await this.#journal.check(`a node is ${fault}`, () => this.#inject(fault, round % 2 === 1));
        await this.#journal.check(`recovery after a node was ${fault}`, () => this.#recover());
      }
  }

  #planRound(): Fault[] {
    const faults: Fault[] = ["added", "removed"];
    for (const outage of OUTAGES) faults.splice(this.#random.below(faults.length + 1), 0, outage);
    return faults;
  }

  #letPhasePass(): Promise<void> {
    return pause(this.#random.between(MIN_PHASE_MS, Math.min(MAX_PHASE_MS, this.#runMs / 10)));
  }

  #pickNode(mayBeLongLived: boolean): NodeProcess {
    const nodes = this.#site.serving.filter(({ number }) => mayBeLongLived || number !== LONG_LIVED_NODE);
    return this.#random.pick(nodes.sort((a, b) => a.number - b.number));
  }

  /** With `disturbsMoves`, a node fails while the replicas of a joining or leaving node move. */
  async #inject(fault: Fault, disturbsMoves: boolean): Promise<void> {
    const duringMoves = async (): Promise<void> => {
      if (disturbsMoves) await this.#inject(this.#random.pick(OUTAGES), false);
    };
    if (fault === "added") await this.#add(duringMoves);
    else if (fault === "removed") await this.#remove(duringMoves);
    else await this.#interrupt(fault);
    this.#journal.count(`nodes ${fault}`);
  }

  async #interrupt(outage: Outage): Promise<void> {
    const site = this.#site;
    const node = this.#pickNode(outage !== "killed");
    const killsPrograms = outage === "killed" && this.#journal.counts["nodes killed"] % 2 === 0;
    this.#journal.print(
      `node ${node.number} is ${outage}${killsPrograms ? ", with its sync client and collector" : ""}`,
    );
    try {
      if (outage === "killed") {
        site.expectExit(node);
        await Promise.all([node.kill(), killsPrograms && this.#copies.endPrograms(node)]);
      } else if (outage === "paused") node.freeze();
      else if (outage === "silenced") await site.network.dropAll(node.number);
      else await site.network.isolate(node.number);
      await this.#letPhasePass();
      await this.#waitForReport(node, "is down", (report) => report?.alive === false);
    } finally {
      this.#journal.trace(`node ${node.number} returns`);
      node.thaw();
      await site.network.heal();
      if (!node.isRunning) await site.startMember(node);
      if (killsPrograms) await this.#copies.startPrograms(node);
    }
  }

  async #add(duringMoves: () => Promise<void>): Promise<void> {
    const node = await this.#site.addMember();
    this.#journal.print(`node ${node.number} is added`);
    await this.#copies.startPrograms(node);
    await duringMoves();
    await this.#waitForReport(node, "has replicas", (report) => (report?.replicas ?? 0) > 0);
  }

  async #remove(duringMoves: () => Promise<void>): Promise<void> {
    const site = this.#site;
    const node = this.#pickNode(false);
    this.#journal.print(`node ${node.number} is removed`);
    site.expectExit(node);
    const named = { host: addressOf(node.rpc).host, metaPort: Number(node.spec.flags["internal_meta_port"]) };
    await this.#journal.retry("the removal begins", () => site.operate({ do: "remove", ...named }));
    await duringMoves();
    await this.#waitForReport(node, "has left", (report) => report === undefined);
    await this.#copies.endPrograms(node);
    await this.#journal.retry(`node ${node.number} exits`, () => {
      if (node.isRunning) throw new TransientError("it is still running");
    });
    const { code, signal } = await node.ended;
    if (code !== 0) throw new Error(`node ${node.number} exited with ${code ?? signal}:\n${node.logTail()}`);
  }

  /** A fault counts only if another node has observed its effect. */
  #waitForReport(node: NodeProcess, what: string, holds: (report: NodeReport | undefined) => boolean): Promise<void> {
    return this.#journal.retry(`node ${node.number} ${what}`, async () => {
      const observer = this.#site.serving.find((other) => other !== node && other.isRunning);
      if (observer === undefined) throw new Error("no other node is running");
      const { nodes } = await fetchStatus(addressOf(observer.rpc), this.#site.access);
      const report = nodes.find(({ host }) => host === addressOf(node.rpc).host);
      if (!holds(report)) throw new TransientError(JSON.stringify(report));
    });
  }

  /** Also restarts nodes that have crashed, which the site has reported, so that the run can find more. */
  async #recover(): Promise<void> {
    for (const node of this.#site.serving) if (!node.isRunning) await this.#site.startMember(node);
    await this.#site.waitUntilReplicated();
  }
}
