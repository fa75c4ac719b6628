import { addressOf } from "@ringtide/cli";
import { fetchStatus, type NodeReport } from "@ringtide/client";
import type { SeededRandom } from "@ringtide/testkit";
import type { Script } from "../../../support/scripts.ts";
import type { NodeProcess } from "../node-process.ts";
import type { Copies } from "./copies.ts";
import { type Journal, TransientError } from "./journal.ts";
import { beginRotation, finishRotation } from "./rotation.ts";
import { LONG_LIVED_NODE, type Site } from "./site.ts";
import type { Phase } from "./site-faults.ts";

export const OUTAGES = ["killed", "paused", "silenced", "cut off"] as const;
type Outage = (typeof OUTAGES)[number];

/** The faults that affect one node. */
export class NodeFaults {
  readonly #site: Site;
  readonly #copies: Copies;
  readonly #journal: Journal;
  readonly #random: SeededRandom;

  constructor(site: Site, copies: Copies, journal: Journal, random: SeededRandom) {
    this.#site = site;
    this.#copies = copies;
    this.#journal = journal;
    this.#random = random;
  }

  #pickNode(mayBeLongLived: boolean): NodeProcess {
    const nodes = this.#site.serving.filter(({ number }) => mayBeLongLived || number !== LONG_LIVED_NODE);
    return this.#random.pick(nodes.sort((a, b) => a.number - b.number));
  }

  /** With `rotatesSecret`, a rotation begins during the outage, and must end after it. */
  async interrupt(outage: Outage, phase: Phase, rotatesSecret = false): Promise<void> {
    const site = this.#site;
    const node = this.#pickNode(outage !== "killed");
    const killsPrograms = outage === "killed" && this.#journal.counts["nodes killed"] % 2 === 0;
    this.#journal.print(
      `node ${node.number} is ${outage}${killsPrograms ? ", with its sync client and collector" : ""}`,
    );
    let rotation: Script | undefined;
    try {
      if (outage === "killed") {
        site.expectExit(node);
        await Promise.all([node.kill(), killsPrograms && this.#copies.endPrograms(node)]);
      } else if (outage === "paused") node.freeze();
      else if (outage === "silenced") await site.network.dropAll(node.number);
      else await site.network.isolate(node.number);
      await phase();
      await this.#waitForReport(node, "is down", (report) => report?.alive === false);
      if (rotatesSecret) rotation = await beginRotation(site, this.#journal, node);
    } finally {
      this.#journal.trace(`node ${node.number} returns`);
      node.thaw();
      await site.network.heal();
      if (!node.isRunning) await site.startMember(node);
      if (killsPrograms) await this.#copies.startPrograms(node);
    }
    this.#journal.count(`nodes ${outage}`);
    if (rotation !== undefined) await finishRotation(site, this.#journal, rotation);
  }

  async add(duringMoves: () => Promise<void>): Promise<void> {
    const node = await this.#site.addMember();
    this.#journal.print(`node ${node.number} is added`);
    await this.#copies.startPrograms(node);
    await duringMoves();
    await this.#waitForReport(node, "has replicas", (report) => (report?.replicas ?? 0) > 0);
    this.#journal.count("nodes added");
  }

  async remove(duringMoves: () => Promise<void>): Promise<void> {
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
    this.#journal.count("nodes removed");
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
  async recover(): Promise<void> {
    for (const node of this.#site.serving) if (!node.isRunning) await this.#site.startMember(node);
    await this.#site.waitUntilReplicated();
  }
}
