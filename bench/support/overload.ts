/** The senders and probes of the overload benchmark. */
import { Agent, type RequestOptions, request } from "node:http";
import { setTimeout } from "node:timers/promises";
import { FIELDS } from "./fleet/data.ts";
import { START_MS } from "./fleet/times.ts";

/** Telegraf's default. */
export const TIMEOUT_MS = 5000;
const PROBE_PAUSE_MS = 200;
const SITES = 100;
const DEVICES_PER_SITE = 10;

interface Outcome {
  readonly kind: "acknowledged" | "rejected" | "failed";
  readonly latencyMs: number;
  readonly retryAfterMs: number;
}

/** A timeout or a broken connection counts as failed. Throws on a status that a sender would not retry. */
function call(options: RequestOptions, body?: Buffer): Promise<Outcome> {
  const sinceMs = performance.now();
  return new Promise((resolve, reject) => {
    const end = (kind: Outcome["kind"], retryAfterMs = 0): void =>
      resolve({ kind, latencyMs: performance.now() - sinceMs, retryAfterMs });
    const sent = request({ ...options, host: "127.0.0.1", signal: AbortSignal.timeout(TIMEOUT_MS) }, (response) => {
      const { statusCode = 0, headers } = response;
      response.on("error", () => end("failed"));
      response.resume().on("end", () => {
        if (statusCode < 300) end("acknowledged");
        else if (statusCode === 429 || statusCode >= 500) end("rejected", 1000 * Number(headers["retry-after"] ?? 0));
        else reject(new Error(`${options.path}: status ${statusCode}`));
      });
    });
    sent.on("error", () => end("failed"));
    sent.end(body);
  });
}

/**
 * Makes bodies from a template, so that the senders take little CPU time from the server. Each has new rows for the devices
 * of one site. The sites take turns, so that few senders write the same series as many.
 */
export class Bodies {
  readonly points: number;
  readonly #template: Buffer;
  readonly #offsets: { readonly site: number; readonly time: number }[] = [];
  #count = 0;

  constructor(lines: number) {
    let text = "";
    for (let line = 0; line < lines; line++) {
      const site = text.length + "cpu,site=".length;
      const fields = FIELDS.map((name, i) => `${name}=${(7 * line + 13 * i) % 100}i`);
      text += `cpu,site=000,unit=${line % DEVICES_PER_SITE} ${fields} `;
      this.#offsets.push({ site, time: text.length });
      text += `${START_MS + Math.floor(line / DEVICES_PER_SITE)}000000\n`;
    }
    this.#template = Buffer.from(text);
    this.points = lines * FIELDS.length;
  }

  next(): Buffer {
    const body = Buffer.from(this.#template);
    const site = Buffer.from(String(this.#count % SITES).padStart(3, "0"));
    // The leading digits of a timestamp, which count tens of seconds.
    const time = Buffer.from(String(START_MS / 10_000 + Math.floor(this.#count++ / SITES)));
    for (const offset of this.#offsets) {
      body.set(site, offset.site);
      body.set(time, offset.time);
    }
    return body;
  }
}

export interface LoadOptions {
  readonly ports: readonly number[];
  readonly bodies: Bodies;
  readonly senders: number;
  readonly durationMs: number;
  /** Each sender gets a new body at this interval, and sends its backlog without pauses. */
  readonly intervalMs: number;
  /** Otherwise a sender retries after one interval. */
  readonly obeysRetryAfter: boolean;
}

/** Returns the outcomes of the requests that ended within the duration. Later ones are abandoned. */
export async function offerLoad(options: LoadOptions): Promise<readonly Outcome[]> {
  const { ports, bodies, senders, durationMs, intervalMs, obeysRetryAfter } = options;
  const startMs = performance.now();
  const leftMs = (): number => startMs + durationMs - performance.now();
  const pause = async (ms: number): Promise<void> => {
    if (ms > 0 && leftMs() > 0) await setTimeout(Math.min(ms, leftMs() + 1));
  };
  const outcomes: Outcome[] = [];
  const send = async (agent: Agent, sender: number): Promise<void> => {
    const target = { agent, port: ports[sender % ports.length], method: "POST", path: "/write?db=bench" };
    for (let dueMs = startMs + (intervalMs * sender) / senders; leftMs() > 0; dueMs += intervalMs) {
      await pause(dueMs - performance.now());
      const body = bodies.next();
      while (leftMs() > 0) {
        const outcome = await call(target, body);
        if (leftMs() > 0) outcomes.push(outcome);
        if (outcome.kind === "acknowledged") break;
        await pause(Math.max(intervalMs - outcome.latencyMs, obeysRetryAfter ? outcome.retryAfterMs : 0));
      }
    }
  };
  const agents = Array.from({ length: senders }, () => new Agent({ keepAlive: true }));
  const disconnect = async (): Promise<void> => {
    while (leftMs() > 0) await pause(durationMs);
    for (const agent of agents) agent.destroy();
  };
  await Promise.all([...agents.map(send), disconnect()]);
  return outcomes;
}

/** Returns the latency of the slowest probe. Each has a new connection, and one without success counts as `TIMEOUT_MS`. */
export async function slowestProbeMs(ports: readonly number[], durationMs: number): Promise<number> {
  const endMs = performance.now() + durationMs;
  const probes: Promise<Outcome>[] = [];
  while (performance.now() < endMs) {
    probes.push(call({ agent: false, port: ports[probes.length % ports.length], path: "/ping" }));
    await setTimeout(PROBE_PAUSE_MS);
  }
  const outcomes = await Promise.all(probes);
  return Math.max(...outcomes.map(({ kind, latencyMs }) => (kind === "acknowledged" ? latencyMs : TIMEOUT_MS)));
}
