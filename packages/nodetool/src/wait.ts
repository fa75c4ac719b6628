import { setTimeout as sleep } from "node:timers/promises";
import { addressText, fetchRing, operate, type PendingReport } from "@ringtide/client";
import { type Address, asRingtideError, Deadline, durationText, isNodeAway } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import type { Answer, Call, Command } from "./command.ts";
import { noticeLines, toleranceLines, wrapped } from "./text.ts";
import { durationMsIn } from "./values.ts";

export const wait: Command = {
  usage: "wait",
  describe: "wait until the cluster is fully replicated and at rest; exits with 1 on timeout",
  options: {
    timeout: { type: "string", default: "1h", requiresArg: true, describe: "how long to wait, such as 90s, 10m or 2h" },
  },
  run: waitForRest,
};

const POLL_MS = 500;
/** A node needs 1 s for its two samples, and 2 s more if another node is silent. */
const CALL_TIMEOUT_MS = 5000;
/** Progress is printed when it changes, but no more often than the first interval and at least at the second. */
const MIN_PROGRESS_MS = 3000;
const MAX_PROGRESS_MS = 30_000;

/** `tolerableFailures` is absent if no node has responded. */
type Progress = Pick<PendingReport, "pending"> & Partial<PendingReport>;

async function waitForRest(call: Call): Promise<Answer> {
  const timeoutMs = durationMsIn(call.args, "timeout");
  const deadline = new Deadline(systemClock, timeoutMs);
  const poller = new Poller(call, deadline);
  let printed = { text: "", atMs: Number.NEGATIVE_INFINITY };
  for (;;) {
    const progress = await poller.poll();
    if (progress.pending.length === 0 || deadline.isOver) return answerOf(progress, timeoutMs);
    const reasons = progress.pending.map((reason) => wrapped(`waiting: ${reason}`, ""));
    const text = [...reasons, ...noticeLines(progress.notices)].join("\n");
    if (performance.now() - printed.atMs >= (text === printed.text ? MAX_PROGRESS_MS : MIN_PROGRESS_MS)) {
      call.note(text);
      printed = { text, atMs: performance.now() };
    }
    await sleep(POLL_MS);
  }
}

function answerOf(progress: Progress, timeoutMs: number): Answer {
  const { pending, tolerableFailures } = progress;
  const isDone = pending.length === 0;
  const lines = [
    isDone ? "the cluster is fully replicated and at rest" : `timed out after ${durationText(timeoutMs)}:`,
    ...pending.map((reason) => wrapped(reason, "  ")),
    ...noticeLines(progress.notices),
    ...toleranceLines(tolerableFailures),
  ];
  return { json: { isDone, ...progress }, text: lines.join("\n"), isBad: !isDone };
}

/** Polls any node that can answer, because the first one may be restarting or leaving. */
class Poller {
  readonly #access: Call["access"];
  readonly #deadline: Deadline;
  #addresses: readonly Address[];
  #knowsMembers = false;

  constructor({ access, addresses }: Call, deadline: Deadline) {
    this.#access = { ...access, timeoutMs: CALL_TIMEOUT_MS };
    this.#addresses = addresses;
    this.#deadline = deadline;
  }

  async poll(): Promise<Progress> {
    const failures: string[] = [];
    // The list grows when the first node names the members.
    for (let position = 0; position < this.#addresses.length; position++) {
      const address = this.#addresses[position] as Address;
      try {
        return await this.#ask(address);
      } catch (error) {
        if (!isNodeAway(error)) throw error;
        failures.push(`no status from ${addressText(address)}: ${asRingtideError(error).message}`);
        if (this.#deadline.isOver) break;
      }
    }
    return { pending: failures };
  }

  async #ask(address: Address): Promise<PendingReport> {
    if (!this.#knowsMembers) {
      const { nodes } = await fetchRing(address, this.#access);
      const known = this.#addresses.map(addressText);
      const members = nodes.map(({ host, clientPort }): Address => ({ host, port: clientPort }));
      this.#addresses = [...this.#addresses, ...members.filter((member) => !known.includes(addressText(member)))];
      this.#knowsMembers = true;
    }
    const report = await operate(address, { do: "pending" }, this.#access);
    this.#addresses = [address, ...this.#addresses.filter((other) => other !== address)];
    return report;
  }
}
