import { isDeepStrictEqual } from "node:util";
import { type ErrorCode, RingtideError } from "@ringtide/common";
import type { ConsoleDashboard, Dashboard, Panel, PanelResult } from "@ringtide/proto";
import type { NodeProcess } from "../node-process.ts";
import { httpUrlOf } from "../protocol-cluster.ts";
import { errorOf, request, throwTransient } from "./http.ts";
import { type Journal, TransientError } from "./journal.ts";
import { compare, Points } from "./model.ts";
import { OVENS } from "./ovens.ts";
import { APP, type Site } from "./site.ts";
import { EXPIRING, EXPIRING_DEVICES, EXPIRING_STEP_MS, type Streams } from "./streams.ts";

const ID = "soak";
const RANGE = { lastMs: 20_000 };
const LIVE_MS = 20_000;

/** Each panel's title is the series that it reads. */
function dashboardOf(version: number): Dashboard {
  const panel = (kind: Panel["kind"], column: string, device: string): Panel => ({
    title: `${device}.v`,
    kind,
    sql: `SELECT ${column} FROM ${device}`,
  });
  const panels = [
    panel("plot", "v", `${EXPIRING}.d${version % EXPIRING_DEVICES.length}`),
    panel("table", "v", `${EXPIRING}.d${(version + 1) % EXPIRING_DEVICES.length}`),
    panel("value", "sum(v)", `${OVENS}.d0`),
  ];
  return { name: `version ${version}`, range: RANGE, panels };
}

interface LiveRow {
  readonly series: string;
  readonly time: string;
  readonly value: number;
}

/** Saves and views a dashboard with the console's calls, and follows live values, through all nodes. */
export class Screens {
  readonly #site: Site;
  readonly #streams: Streams;
  readonly #model: Points;
  readonly #journal: Journal;
  /** A login is valid on one node, and must survive its restarts. */
  readonly #logins = new Map<NodeProcess, { readonly cookie: string; readonly sinceMs: number }>();
  /** What was saved, by revision. */
  readonly #saved = new Map<number, Dashboard>();
  #revision = 0;

  constructor(site: Site, streams: Streams, model: Points, journal: Journal) {
    this.#site = site;
    this.#streams = streams;
    this.#model = model;
    this.#journal = journal;
  }

  async #call<T>(node: NodeProcess, name: string, body?: object): Promise<T> {
    if (name !== "login" && !this.#logins.has(node)) await this.#call(node, "login", APP);
    const sinceMs = Date.now();
    const { text, headers } = await request(`${httpUrlOf(node)}/console/${name}`, {
      headers: { "ringtide-console": "1", cookie: this.#logins.get(node)?.cookie ?? "" },
      ...(body && { method: "POST", body: JSON.stringify(body) }),
    }).catch((error: Error) => {
      throw this.#forgetExpiredLogin(node, error) ? new TransientError(error.message) : error;
    });
    const cookie = headers.get("set-cookie")?.split(";")[0];
    if (cookie !== undefined) this.#logins.set(node, { cookie, sinceMs });
    return JSON.parse(text || "null") as T;
  }

  /** A login may end early only if the clocks have been wrong since it began. */
  #forgetExpiredLogin(node: NodeProcess, error: Error): boolean {
    const sinceMs = this.#logins.get(node)?.sinceMs ?? Infinity;
    const hasExpired = error.message.includes("UNAUTHENTICATED") && this.#site.clocksRightSinceMs > sinceMs;
    return hasExpired && this.#logins.delete(node);
  }

  #load(node: NodeProcess): Promise<ConsoleDashboard> {
    return this.#call(node, `dashboard?id=${ID}`);
  }

  async save(): Promise<void> {
    const dashboard = dashboardOf(this.#saved.size);
    const { revision } = await this.#journal.retry("save the dashboard", async (isRepeated) => {
      const node = this.#site.anyNode();
      try {
        return await this.#call<ConsoleDashboard>(node, "save-dashboard", {
          id: ID,
          revision: this.#revision,
          dashboard,
        });
      } catch (error) {
        if (!isRepeated || !String(error).includes("DASHBOARD_CONFLICT")) throw error;
        // An earlier attempt has succeeded.
        const stored = await this.#load(node);
        if (stored.revision <= this.#revision) throw new TransientError("the node has an older revision");
        return stored;
      }
    });
    this.#revision = revision;
    this.#saved.set(revision, dashboard);
    this.#journal.count("dashboard saves");
  }

  view(): Promise<void> {
    return this.#journal.retry("view the dashboard", async () => {
      const node = this.#site.anyNode();
      const { revision, dashboard } = await this.#load(node);
      if (!isDeepStrictEqual(dashboard, this.#saved.get(revision)))
        throw new Error(`node ${node.number} has revision ${revision} as ${JSON.stringify(dashboard)}`);
      for (const panel of dashboard.panels) await this.#checkPanel(node, panel);
    });
  }

  async #checkPanel(node: NodeProcess, { title: path, kind, sql }: Panel): Promise<void> {
    const pendingFrom = this.#streams.tabletsBefore;
    const { rows, range, notes } = await this.#call<PanelResult>(node, "panel", {
      kind,
      sql,
      range: RANGE,
      zone: "UTC",
    });
    // Panels read at `mid`, which may return stale rows if it says so.
    if (notes.some((note) => /may be behind|stale/.test(note))) throw new TransientError(notes.join("; "));
    const lengthMs = Number(range?.to) - Number(range?.from);
    if (!(lengthMs >= RANGE.lastMs && lengthMs < 2 * RANGE.lastMs))
      throw new Error(`a panel on node ${node.number} has the range ${JSON.stringify(range)}`);
    const expected = new Points();
    let sum: number | null = null;
    for (const [time, value] of this.#model.series.get(path) ?? []) {
      if (time < Number(range?.from) || time >= Number(range?.to)) continue;
      expected.set(path, time, value);
      sum = (sum ?? 0) + Number(value);
    }
    const subject = `${kind} panel on node ${node.number}, with the notes ${JSON.stringify(notes)}`;
    if (kind === "value") {
      const [, , text = null] = rows[0] ?? [];
      const value = text === null ? null : Number(text);
      if (value !== sum) throw new Error(`${subject}: ${value} instead of ${sum}`);
    } else {
      const found = new Points();
      for (const [time, value] of rows) found.addFound(path, Date.parse(String(time)), value);
      const { differences } = compare(expected, found, () => ({ pendingFrom }));
      if (differences.length > 0) throw new Error(`${subject}: ${differences.join("\n")}`);
    }
    if (expected.size > 0) this.#journal.count("dashboard panels");
  }

  async requireLastRevision(node: NodeProcess): Promise<void> {
    const { dashboard } = await this.#journal.retry("load the dashboard", () => this.#load(node));
    if (!isDeepStrictEqual(dashboard, this.#saved.get(this.#revision)))
      throw new Error(`${this.#site.nodes.get(node)} has the dashboard ${JSON.stringify(dashboard)}`);
  }

  /** Follows one stream for a while. Each value must have been written, and be newer than the previous one. */
  followLiveValues(): Promise<void> {
    return this.#journal.retry("follow live values", async () => {
      const lastAcknowledged = this.#streams.tabletsBefore - EXPIRING_STEP_MS;
      const earliest = new Map<string, number>();
      for await (const { event, data } of liveEvents(this.#site.anyNode())) {
        if (event === "error") {
          const { code, message } = (JSON.parse(data) as { error: { code: ErrorCode; message: string } }).error;
          throw new RingtideError(code, message);
        }
        if (event !== "snapshot" && event !== "change") continue;
        for (const { series, time, value } of JSON.parse(data) as LiveRow[]) {
          const timeMs = Date.parse(time);
          if (value !== this.#model.get(series, timeMs)) throw new Error(`${series} was never ${value} at ${time}`);
          if (timeMs < (earliest.get(series) ?? lastAcknowledged)) throw new Error(`${series} went back to ${time}`);
          earliest.set(series, timeMs + 1);
          if (event === "change") this.#journal.count("live values");
        }
      }
    });
  }
}

async function* liveEvents(node: NodeProcess): AsyncGenerator<{ readonly event: string; readonly data: string }> {
  const query = new URLSearchParams({ q: `SELECT LAST v FROM ${EXPIRING}.*`, every_ms: "5000", consistency: "strong" });
  const signal = AbortSignal.timeout(LIVE_MS);
  const headers = { authorization: `Bearer ${APP.user}:${APP.password}` };
  const response = await fetch(`${httpUrlOf(node)}/live?${query}`, { headers, signal }).catch(throwTransient);
  if (!response.ok || response.body === null) throw errorOf(response, await response.text().catch(throwTransient));
  let rest = "";
  try {
    for await (const text of response.body.pipeThrough(new TextDecoderStream())) {
      const messages = (rest + text).split("\n\n");
      rest = messages.pop() ?? "";
      for (const message of messages)
        yield { event: /^event: (.*)/m.exec(message)?.[1] ?? "", data: /^data: (.*)/m.exec(message)?.[1] ?? "" };
    }
  } catch (error) {
    if (!signal.aborted) throwTransient(error as Error);
  }
}
