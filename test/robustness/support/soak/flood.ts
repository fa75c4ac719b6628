import type { NodeProcess } from "../node-process.ts";
import { httpUrlOf } from "../protocol-cluster.ts";
import { request } from "./http.ts";
import { type Journal, TransientError } from "./journal.ts";
import type { Points } from "./model.ts";
import { APP } from "./site.ts";

/** A node rejects writes early only while more than 64 senders wait. */
const SENDERS = 150;
const DEVICES = 10;
const ROWS = 1000;

/**
 * Senders that deliver more line protocol than one node can take. All of them send the same rows, which keeps the model
 * small, and one row of their own, which shows whether an acknowledged request was stored.
 */
export class Backlog {
  /** All rows before this time are acknowledged. */
  pendingFrom = Infinity;
  readonly #model: Points;
  readonly #journal: Journal;

  constructor(model: Points, journal: Journal) {
    this.#model = model;
    this.#journal = journal;
  }

  /** Overloads a node until `lasting` has ended, and then waits until each sender's last request is acknowledged. */
  async send(node: NodeProcess, lasting: Promise<void>): Promise<void> {
    const from = Date.now();
    this.pendingFrom = from;
    const shared = Array.from({ length: DEVICES * ROWS }, (_, i) =>
      this.#line("shared", i % DEVICES, from + Math.floor(i / DEVICES)),
    ).join("");
    const url = `${httpUrlOf(node)}/write?db=backlog&precision=ms&u=${APP.user}&p=${APP.password}`;
    let hasEnded = false;
    const sendFrom = async (sender: number): Promise<void> => {
      for (let time = from; !hasEnded; time++) {
        const body = shared + this.#line("own", sender, time);
        await this.#journal.retry("send a backlog", () => this.#post(url, body));
      }
    };
    const ending = lasting.finally(() => {
      hasEnded = true;
    });
    const outcomes = await Promise.allSettled([ending, ...Array.from({ length: SENDERS }, (_, i) => sendFrom(i))]);
    this.pendingFrom = Infinity;
    for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
  }

  /** Also adds the row to the model. */
  #line(measurement: string, id: number, time: number): string {
    const value = (time % ROWS) + id / 4;
    this.#model.set(`root.backlog.${measurement}.id:${id}.v`, time, value);
    return `${measurement},id=${id} v=${value} ${time}\n`;
  }

  async #post(url: string, body: string): Promise<void> {
    try {
      await request(url, { method: "POST", body });
      this.#journal.count("backlog requests");
    } catch (error) {
      if (error instanceof TransientError) this.#journal.count("backlog requests repeated");
      throw error;
    }
  }
}
