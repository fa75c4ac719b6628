import type { DoctorReport } from "@ringtide/client";
import type { SeededRandom } from "@ringtide/testkit";
import type { Copies } from "./copies.ts";
import type { Flood } from "./flood.ts";
import { type Journal, TransientError } from "./journal.ts";
import type { Policies } from "./policies.ts";
import { LONG_LIVED_NODE, type Site } from "./site.ts";

const DAY_MS = 86_400_000;

/** How far each machine's clock is ahead after a power cut. The certificates are valid at all these times. */
const WRONG_CLOCKS: Readonly<Record<string, (machine: number) => number>> = {
  "ten years ahead": () => 3653 * DAY_MS,
  "a month ahead": () => 30 * DAY_MS,
  "a month behind": () => -30 * DAY_MS,
  "ahead by different amounts": (machine) => machine * 7 * DAY_MS,
};

/** Resolves when the fault has lasted long enough. */
export type Phase = () => Promise<void>;

interface SiteFaultsParts {
  readonly site: Site;
  readonly copies: Copies;
  readonly flood: Flood;
  readonly policies: Policies;
  readonly journal: Journal;
  readonly random: SeededRandom;
}

/** The faults that are not the outage of one node. Each begins while all nodes run. */
export class SiteFaults {
  readonly #parts: SiteFaultsParts;
  readonly #clocks: string[];

  constructor(parts: SiteFaultsParts) {
    this.#parts = parts;
    this.#clocks = [];
    for (const kind of Object.keys(WRONG_CLOCKS))
      this.#clocks.splice(parts.random.below(this.#clocks.length + 1), 0, kind);
  }

  /** Kills all members with their programs. They start with wrong clocks, which a time server later corrects. */
  async cutPower(phase: Phase): Promise<void> {
    const { site, copies, journal } = this.#parts;
    const kind = this.#clocks[journal.counts["power cuts"] % this.#clocks.length] ?? "";
    const members = [...site.serving];
    journal.print(`the power is cut, and the clocks start ${kind}`);
    for (const node of members) site.expectExit(node);
    await Promise.all(members.flatMap((node) => [node.kill(), copies.endPrograms(node)]));
    site.clocksRightSinceMs = Infinity;
    try {
      for (const { number } of members) site.instruments.setClock(number, WRONG_CLOCKS[kind]?.(number) ?? 0);
      await Promise.all(members.map((node) => site.startMember(node)));
      for (const node of members) await copies.startPrograms(node);
      await this.#waitForDoctor("time-untrusted", true);
      await this.#compactAll();
      await phase();
    } finally {
      journal.print("the clocks are corrected");
      for (const { number } of members) site.instruments.setClock(number, 0);
    }
    await this.#waitForDoctor("time-untrusted", false);
    site.clocksRightSinceMs = Date.now();
    journal.count("power cuts");
  }

  /** A compaction would drop the points that count as expired. */
  #compactAll(): Promise<void> {
    const { site, journal } = this.#parts;
    return journal.retry("compact with wrong clocks", async () => {
      const session = await site.connect();
      try {
        await session.execute("FLUSH");
        await session.execute("FULL MERGE");
      } finally {
        await session.close();
      }
    });
  }

  async flood(phase: Phase): Promise<void> {
    const { site, flood, journal } = this.#parts;
    // A node keeps much of the memory that its first flood takes. Late in the run, that would look like a leak.
    const longLived = site.serving.find(({ number }) => number === LONG_LIVED_NODE);
    const node = longLived !== undefined && journal.counts.floods === 0 ? longLived : site.anyNode();
    journal.print(`node ${node.number} is flooded with writes`);
    await flood.sendWrites(node, () => this.#waitForDoctor("overloaded", true), phase);
    journal.print(`node ${node.number} is flooded with queries`);
    await flood.sendQueries(node);
    journal.count("floods");
  }

  async changeDefaultPolicy(): Promise<void> {
    const { policies, journal } = this.#parts;
    journal.print("the default policy is changed");
    await policies.changeDefault();
    journal.count("changes of the default policy");
  }

  async restartSyncTool(phase: Phase, isClean: boolean): Promise<void> {
    const { copies, journal } = this.#parts;
    journal.print(`the SyncTool is ${isClean ? "stopped" : "killed"}`);
    await copies.endSyncTool(isClean);
    await phase();
    await copies.startSyncTool();
    journal.count("restarts of the SyncTool");
  }

  async restartSyncTarget(phase: Phase, isClean: boolean): Promise<void> {
    const { site, copies, journal } = this.#parts;
    journal.print(`the sync target is ${isClean ? "stopped" : "killed"}`);
    site.expectExit(copies.target);
    await (isClean ? copies.target.stop() : copies.target.kill());
    await phase();
    await site.startNode(copies.target, "sync-target");
    journal.count("restarts of the sync target");
  }

  /** A fault counts only if the cluster reports it. */
  #waitForDoctor(code: string, isReported: boolean): Promise<void> {
    const { site, journal } = this.#parts;
    return journal.retry(`doctor ${isReported ? "reports" : "no longer reports"} ${code}`, async () => {
      const { problems, remarks = [] } = await site.operate<DoctorReport>({ do: "doctor" });
      // Clocks that may be right after a long downtime are only a remark.
      const codes = [...problems.map(({ problem }) => problem), ...remarks.map(({ remark }) => remark)];
      if (codes.some((one) => one === code) !== isReported) throw new TransientError(`it reports [${codes.join()}]`);
    });
  }
}
