import type { Session } from "@ringtide/client";
import { hasCode } from "@ringtide/common";
import { Publisher } from "../../../support/mqtt-publisher.ts";
import type { NodeProcess } from "../node-process.ts";
import { httpUrlOf, mqttAddressOf } from "../protocol-cluster.ts";
import { request } from "./http.ts";
import { type Journal, TransientError } from "./journal.ts";
import { APP, type Site } from "./site.ts";

interface Token {
  readonly name: string;
  readonly value: string;
}

/** Replaces the token of some senders as the manual describes: one step creates the next one, and another drops the last. */
export class Tokens {
  /** Senders read it for each request or connection. */
  readonly login = { ...APP };
  readonly #site: Site;
  readonly #session: Session;
  readonly #journal: Journal;
  #attempts = 0;
  #current: Token | undefined;
  #replaced: Token | undefined;
  #lastDropped: Token | undefined;

  constructor(site: Site, session: Session, journal: Journal) {
    this.#site = site;
    this.#session = session;
    this.#journal = journal;
  }

  /** The pause between two steps must be longer than the timeout of the senders' requests. */
  async step(): Promise<void> {
    const replaced = this.#replaced;
    this.#replaced = undefined;
    await (replaced === undefined ? this.#replace() : this.#drop(replaced));
  }

  async #replace(): Promise<void> {
    const token = await this.#create();
    await this.#onEachNode(`accepts the token ${token.name}`, (node) => this.#requireAccepted(node, token));
    this.#replaced = this.#current;
    this.#current = token;
    this.login.password = token.value;
  }

  /** The value of a token whose response was lost cannot be shown again, so each attempt has its own name. */
  #create(): Promise<Token> {
    return this.#journal.retry("create a token", async () => {
      const name = `token${this.#attempts++}`;
      try {
        const result = await this.#session.execute(`CREATE TOKEN ${name} FOR USER ${APP.user} EXPIRES NEVER`);
        const [row] = await result.toArray();
        return { name, value: String(row?.values[0]) };
      } catch (error) {
        throw hasCode(error, "ACCESS_EXISTS") ? new TransientError(String(error)) : error;
      }
    });
  }

  async #drop(token: Token): Promise<void> {
    const sql = `DROP TOKEN ${token.name} FOR USER ${APP.user}`;
    const idle = await this.#connectIdle(token);
    try {
      await this.#journal.retry(sql, (isRepeated) =>
        this.#session.execute(sql).catch((error: unknown) => {
          if (!isRepeated || !hasCode(error, "ACCESS_NOT_FOUND")) throw error;
        }),
      );
      this.#journal.trace(sql);
      // A node that is cut off learns of the drop only afterward.
      await this.#onEachNode(`refuses the token ${token.name}`, async (node) => {
        if (await accepts(node, token)) throw new TransientError("it still accepts it");
      });
      await this.#journal.retry(`the MQTT connection of the token ${token.name} ends`, () => {
        if (!idle.isClosed) throw new TransientError("it is still open");
      });
    } finally {
      idle.close();
    }
    await this.#onEachNode("still refuses the token before", (node) => this.#requireRefused(node));
    this.#lastDropped = token;
    this.#journal.count("tokens dropped");
  }

  #connectIdle({ name, value }: Token): Promise<Publisher> {
    return this.#journal.retry(`connect with the token ${name}`, async () => {
      const publisher = new Publisher(mqttAddressOf(this.#site.anyNode()), {
        clientId: name,
        protocolVersion: 5,
        usesTls: true,
        login: { username: APP.user, password: Buffer.from(value) },
        acknowledged: () => undefined,
      });
      if (await publisher.accepted) return publisher;
      publisher.close();
      throw new TransientError("the connection was not accepted");
    });
  }

  /** Checks a member or a restored node. */
  requireState(node: NodeProcess): Promise<void> {
    return this.#journal.retry(`${this.#site.nodes.get(node)} has the tokens`, async () => {
      if (this.#current !== undefined) await this.#requireAccepted(node, this.#current);
      await this.#requireRefused(node);
    });
  }

  async #requireAccepted(node: NodeProcess, token: Token): Promise<void> {
    if (!(await accepts(node, token))) throw new Error(`${this.#site.nodes.get(node)} refuses the token ${token.name}`);
    this.#journal.count("logins with a token");
  }

  /** Neither a restart nor a snapshot may bring a token back. */
  async #requireRefused(node: NodeProcess): Promise<void> {
    const token = this.#lastDropped;
    if (token !== undefined && (await accepts(node, token)))
      throw new Error(`${this.#site.nodes.get(node)} accepts the dropped token ${token.name}`);
  }

  /** Waits for paused and partitioned members, and skips those that exit. */
  async #onEachNode(what: string, check: (node: NodeProcess) => Promise<void>): Promise<void> {
    const { serving } = this.#site;
    for (const node of [...serving])
      await this.#journal.retry(`node ${node.number} ${what}`, async () => {
        if (serving.includes(node)) await check(node);
      });
  }
}

async function accepts(node: NodeProcess, { value }: Token): Promise<boolean> {
  const headers = { authorization: `Bearer ${value}` };
  try {
    await request(`${httpUrlOf(node)}/sql`, { method: "POST", headers, body: "SHOW VERSION" });
    return true;
  } catch (error) {
    const text = String(error);
    if (!text.includes("status 401")) throw error;
    if (text.includes("cannot reach a majority")) throw new TransientError(text);
    return false;
  }
}
