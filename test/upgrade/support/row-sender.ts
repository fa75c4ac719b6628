import type { Session } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { NO_TIMEOUTS } from "../../support/cluster.ts";
import type { Client } from "./released-programs.ts";
import type { Request } from "./row-inputs.ts";

/** The flags for a node that is a cluster of its own. */
export const SINGLE_NODE = ["--default_replica_num", "1"];

type Addresses = Pick<NodeProcess, "rpc" | "http">;

/** Sends requests to one node, each after the response to the previous one. */
export class RowSender {
  readonly session: Session;
  readonly #node: Addresses;
  readonly #client: Client;

  private constructor(node: Addresses, client: Client, session: Session) {
    this.#node = node;
    this.#client = client;
    this.session = session;
  }

  static async connect(node: Addresses, client: Client): Promise<RowSender> {
    return new RowSender(node, client, await client.connect({ addresses: [node.rpc], ...NO_TIMEOUTS }));
  }

  async send(database: string, requests: readonly Request[]): Promise<void> {
    for (const request of requests) {
      const sent = this.#send(database, request);
      if (request.isRefused) await expect(sent).rejects.toMatchObject(refusalOf(request));
      else await sent;
    }
  }

  async #send(database: string, request: Request): Promise<unknown> {
    const { tabletFromArrays, rawTabletFromArrays } = this.#client;
    if ("sql" in request) return this.session.execute(request.sql);
    if ("rows" in request) return this.session.insert(request.rows.map((row) => tabletFromArrays(row)));
    if ("rawRows" in request) return this.session.insert(request.rawRows.map((row) => rawTabletFromArrays(row)));
    return eventually("the lines are committed", () => this.#commits(database, request.lines));
  }

  /** Returns false if the node asks for the lines again, as a slow one does after 3.5 s. The library resends by itself. */
  async #commits(database: string, lines: readonly string[]): Promise<boolean> {
    const url = `http://${this.#node.http}/write?db=${database}&precision=ms`;
    const response = await fetch(url, { method: "POST", body: lines.join("\n") });
    const text = await response.text();
    if (response.status === 503 && text.includes("WRITE_TIMEOUT")) return false;
    if (response.status !== 204) throw new Error(`${response.status} ${text}`);
    return true;
  }
}

function refusalOf(request: Request): object {
  return "lines" in request ? { message: expect.stringMatching(/^400 .*partial write/) } : { code: "TYPE_MISMATCH" };
}
