import type { NodeProcess } from "../node-process.ts";
import { httpUrlOf } from "../protocol-cluster.ts";
import { request } from "./http.ts";
import { type Journal, TransientError } from "./journal.ts";
import type { Points } from "./model.ts";
import type { Site } from "./site.ts";

const DATABASE = "meters";
const POLICIES = ["odd", "even"] as const;

interface InfluxResponse {
  readonly results: readonly { error?: string; series?: readonly { values: readonly unknown[][] }[] }[];
}

/** A sender that names no retention policy, and an operator who changes the default. They take turns. */
export class Policies {
  /** All rows before this time are acknowledged. */
  pendingFrom = Infinity;
  readonly #site: Site;
  readonly #model: Points;
  readonly #journal: Journal;
  #changes = 0;
  #rows = 0;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(site: Site, model: Points, journal: Journal) {
    this.#site = site;
    this.#model = model;
    this.#journal = journal;
  }

  get #current(): string {
    return POLICIES[(this.#changes + 1) % POLICIES.length] ?? "";
  }

  async create(): Promise<void> {
    await this.#query(`CREATE DATABASE ${DATABASE} WITH NAME ${this.#current}`);
    await this.#query(`CREATE RETENTION POLICY ${POLICIES[0]} ON ${DATABASE} DURATION INF REPLICATION 1`);
  }

  #inTurn(action: () => Promise<void>): Promise<void> {
    const result = this.#turn.then(action);
    this.#turn = Promise.allSettled([result]);
    return result;
  }

  write(): Promise<void> {
    return this.#inTurn(() => this.#writeRow());
  }

  /** All nodes must be running. Each of them must use the new default as soon as the statement has returned. */
  changeDefault(): Promise<void> {
    return this.#inTurn(async () => {
      this.#changes++;
      await this.#query(`ALTER RETENTION POLICY ${this.#current} ON ${DATABASE} DEFAULT`);
      for (const node of [...this.#site.serving]) await this.#writeRow(node);
    });
  }

  async #writeRow(node?: NodeProcess): Promise<void> {
    const time = Date.now();
    const value = this.#rows++;
    const post = (policy: string): Promise<unknown> =>
      this.#post(
        node ?? this.#site.anyNode(),
        `write?db=${DATABASE}&rp=${policy}&precision=ms`,
        `m v=${value} ${time}`,
      );
    this.pendingFrom = time;
    const wasRepeated = await this.#journal.retry("write to the default policy", async (isRepeated) => {
      await post("");
      return isRepeated;
    });
    // A failed attempt may take effect after the next change, so such a row is put into both policies.
    for (const policy of wasRepeated ? POLICIES : [this.#current]) {
      if (wasRepeated) await this.#journal.retry(`write to the policy ${policy}`, () => post(policy));
      this.#model.set(`root.${DATABASE}/${policy}.m.v`, time, value);
    }
    this.pendingFrom = Infinity;
    this.#journal.count("rows in the default policy");
  }

  /** Checks a member, the sync target or a restored node: a query without a policy must read the current default. */
  requireDefault(node: NodeProcess): Promise<void> {
    const expected = this.#model.series.get(`root.${DATABASE}/${this.#current}.m.v`)?.values() ?? [];
    const sum = [...expected].reduce((total: number, value) => total + Number(value), 0);
    return this.#journal.retry(`${this.#site.nodes.get(node)} has the default policy`, async () => {
      const [[, found] = []] = await this.#query("SELECT sum(v) FROM m", node);
      if (found !== sum) throw new TransientError(`the sum is ${found} instead of ${sum}`);
    });
  }

  #query(statement: string, node?: NodeProcess): Promise<readonly unknown[][]> {
    const form = new URLSearchParams({ db: DATABASE, q: statement });
    return this.#journal.retry(statement, async () => {
      const text = await this.#post(node ?? this.#site.anyNode(), "query", form);
      const [result] = (JSON.parse(text) as InfluxResponse).results;
      if (result?.error !== undefined) throw new Error(`${statement}: ${result.error}`);
      return result?.series?.[0]?.values ?? [];
    });
  }

  async #post(node: NodeProcess, route: string, body: string | URLSearchParams): Promise<string> {
    const { user, password } = this.#site.access;
    const headers = { authorization: `Basic ${btoa(`${user}:${password}`)}` };
    return (await request(`${httpUrlOf(node)}/${route}`, { method: "POST", headers, body })).text;
  }
}
