import { Agent } from "node:https";
import type { Session } from "@ringtide/client";
import type { NodeProcess } from "../node-process.ts";
import { httpUrlOf } from "../protocol-cluster.ts";
import { postBy, request } from "./http.ts";
import { type Journal, TransientError, WAIT_LIMIT_MS } from "./journal.ts";
import type { Points } from "./model.ts";
import { BYSTANDER, FLOODER, type Login, type Site } from "./site.ts";

/** A node rejects writes early only while more than 64 senders wait. */
const SENDERS = 150;
const DEVICES = 10;
const ROWS = 1000;
const WRITE_ROUTE = "write?db=flood&precision=ms";
/** More than a node has slots. */
const QUERIES = 8;
/** It computes ten million windows per device, and returns no row. */
const HEAVY_QUERY =
  "SELECT count(v) FROM root.flood.** GROUP BY ([0, 10000000), 1ms) HAVING count(v) > 0 ALIGN BY DEVICE";
const BYSTANDER_REQUESTS = 5;

/** True if a node has rejected a write because too many are waiting or in progress. */
function isShed(error: unknown): boolean {
  return error instanceof TransientError && /faster than it can commit|in progress on this node/.test(error.message);
}

/**
 * One user sends more line protocol or queries than a node can take, and another user must still be served there. All
 * senders of the flood send the same rows, which keeps the model small, and one row of their own, which shows whether an
 * acknowledged request was stored.
 */
export class Flood {
  /** All rows before this time are acknowledged. */
  pendingFrom = Infinity;
  readonly #site: Site;
  readonly #model: Points;
  readonly #journal: Journal;
  /** The other user keeps its connection, because a node accepts new ones in the order of arrival, whoever opens them. */
  readonly #bystander = new Agent({ keepAlive: true });
  #endedQueries = 0;

  constructor(site: Site, model: Points, journal: Journal) {
    this.#site = site;
    this.#model = model;
    this.#journal = journal;
  }

  /**
   * Floods a node until the other user has been served and `lasting` has ended, and then waits until each sender's last
   * request is acknowledged. `overloaded` resolves once the node sheds writes.
   */
  async sendWrites(node: NodeProcess, overloaded: () => Promise<void>, lasting: () => Promise<void>): Promise<void> {
    await this.#journal.retry("the other user connects", () => this.#postAsBystander(node, "sql", "SHOW VERSION"));
    const from = Date.now();
    this.pendingFrom = from;
    const shared = Array.from({ length: DEVICES * ROWS }, (_, i) =>
      this.#line("shared", i % DEVICES, from + Math.floor(i / DEVICES)),
    ).join("");
    const ended = new AbortController();
    const sendFrom = async (sender: number): Promise<void> => {
      for (let time = from; !ended.signal.aborted; time++) {
        const body = shared + this.#line("own", sender, time);
        await this.#journal.retry("send a flood", () => this.#postFlood(node, body));
      }
    };
    const ending = overloaded()
      .then(() => settleAll([this.#writeAsBystander(node), lasting()]))
      .finally(() => ended.abort());
    try {
      await settleAll([ending, ...Array.from({ length: SENDERS }, (_, i) => sendFrom(i))]);
    } finally {
      this.pendingFrom = Infinity;
    }
  }

  /** Also adds the row to the model. */
  #line(measurement: string, id: number, time: number): string {
    const value = (time % ROWS) + id / 4;
    this.#model.set(`root.flood.${measurement}.id:${id}.v`, time, value);
    return `${measurement},id=${id} v=${value} ${time}\n`;
  }

  async #postFlood(node: NodeProcess, body: string): Promise<void> {
    try {
      await request(`${httpUrlOf(node)}/${WRITE_ROUTE}`, { method: "POST", headers: headersOf(FLOODER), body });
      this.#journal.count("writes of a flood");
    } catch (error) {
      if (isShed(error)) this.#journal.count("rejected writes of a flood");
      throw error;
    }
  }

  #postAsBystander(node: NodeProcess, route: string, body: string): Promise<void> {
    return postBy(this.#bystander, `${httpUrlOf(node)}/${route}`, headersOf(BYSTANDER), body);
  }

  async #writeAsBystander(node: NodeProcess): Promise<void> {
    const from = Date.now();
    for (let time = from; time < from + BYSTANDER_REQUESTS; time++) {
      const line = this.#line("bystander", 0, time);
      await this.#journal.retry("write beside a flood", () =>
        this.#postAsBystander(node, WRITE_ROUTE, line).catch((error: Error) => {
          throw isShed(error) ? new Error(`another user's write was rejected: ${error.message}`) : error;
        }),
      );
      this.#journal.count("writes beside a flood");
    }
  }

  /** Takes all query slots of a node, until the other user has been served. */
  async sendQueries(node: NodeProcess): Promise<void> {
    const session = await this.#journal.retry("the flooder connects", () =>
      this.#site.connect([node], WAIT_LIMIT_MS, FLOODER),
    );
    const ended = new AbortController();
    const ending = this.#waitForQueries(session)
      .then(() => this.#queryAsBystander(node))
      .finally(() => ended.abort());
    try {
      await settleAll([ending, ...Array.from({ length: QUERIES }, () => this.#repeatQuery(session, ended.signal))]);
    } finally {
      await session.close();
    }
  }

  async #repeatQuery(session: Session, signal: AbortSignal): Promise<void> {
    while (!signal.aborted)
      await this.#journal.retry("a heavy query", async () => {
        try {
          await (await session.execute(HEAVY_QUERY, { timeoutMs: WAIT_LIMIT_MS, signal })).toArray();
        } catch (error) {
          if (!signal.aborted) throw error;
        } finally {
          this.#endedQueries++;
        }
      });
  }

  #waitForQueries(session: Session): Promise<void> {
    return this.#journal.retry("all heavy queries have arrived", async () => {
      const rows = await (await session.execute("SHOW QUERIES")).toArray();
      const { length } = rows.filter(({ values }) => values.includes(HEAVY_QUERY));
      if (length < QUERIES) throw new TransientError(`only ${length} are listed`);
    });
  }

  /** The other user's query must not wait for the end of a heavy one. Unlike a bound on time, that holds on any machine. */
  async #queryAsBystander(node: NodeProcess): Promise<void> {
    for (let turn = 0; turn < BYSTANDER_REQUESTS; turn++) {
      await this.#journal.retry("query beside a flood", async () => {
        const endedQueries = this.#endedQueries;
        await this.#postAsBystander(node, "sql", "SELECT LAST v FROM root.flood.bystander.*");
        if (this.#endedQueries > endedQueries) throw new TransientError("it may have waited for a heavy query");
      });
      this.#journal.count("queries beside a flood");
    }
  }
}

function headersOf({ user, password }: Login): Record<string, string> {
  return { authorization: `Bearer ${user}:${password}` };
}

/** Waits for all, and then throws the first failure. */
async function settleAll(promises: readonly Promise<void>[]): Promise<void> {
  for (const outcome of await Promise.allSettled(promises)) if (outcome.status === "rejected") throw outcome.reason;
}
