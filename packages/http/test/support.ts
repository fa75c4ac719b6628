import { connect, type Socket } from "node:net";
import { type Clock, type Deferred, deferred, isRelayed, RingtideError } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { BodyBudget, credentialsOf, HttpServer, type Route, textResponse, type UserRoute } from "@ringtide/http";
import type { PortRules } from "@ringtide/rpc";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { onTestFinished } from "vitest";
import { HOST, unformedNode } from "../../../test/support/endpoints.ts";
import { keepLines } from "../../../test/support/tls.ts";

export const MIB = 1_048_576;
export const UNREAD_MS = 600_000;

/** A clock whose timers fire only when the test says so. */
class HeldClock {
  readonly #timers = new Set<{ readonly delayMs: number; readonly callback: () => void }>();
  readonly clock: Clock = {
    ...systemClock,
    setTimer: (delayMs, callback) => {
      const timer = { delayMs, callback };
      this.#timers.add(timer);
      return { cancel: () => void this.#timers.delete(timer) };
    },
  };

  get delaysMs(): number[] {
    return Array.from(this.#timers, ({ delayMs }) => delayMs);
  }

  fire(upToMs = Number.POSITIVE_INFINITY): void {
    const due = [...this.#timers].filter(({ delayMs }) => delayMs <= upToMs);
    for (const timer of due) this.#timers.delete(timer);
    for (const { callback } of due) callback();
  }
}

export function route(path: string, handle: UserRoute<string>["handle"]): Route<string> {
  return {
    path,
    methods: ["GET", "POST"],
    handle,
    errorResponse: ({ code, message }, status) => textResponse(status, `${code}: ${message}`),
  };
}

const ROUTES: readonly Route<string>[] = [
  {
    path: "/health",
    methods: ["GET"],
    isPublic: true,
    handle: () => textResponse(200, "works"),
    errorResponse: ({ message }, status) => textResponse(status, message),
  },
  route("/who", (_, caller) => textResponse(200, caller)),
  route("/text", async (request) => textResponse(200, await request.text(MIB))),
  route("/json", async (request) => textResponse(200, JSON.stringify(await request.json(4 * MIB)))),
  route("/count", async (request) => {
    let bytes = 0;
    for await (const chunk of request.chunks()) bytes += chunk.length;
    return textResponse(200, `${bytes} bytes`);
  }),
];

interface Settings {
  readonly routes?: readonly Route<string>[];
  readonly maxRequests?: number;
  readonly budgetBytes?: number;
  readonly needsPassword?: boolean;
  readonly rules?: PortRules;
}

/**
 * Starts a server whose caller is `USER/PASSWORD`. It refuses the password "wrong". `/held` reads its body and answers
 * when `gate` resolves.
 */
export async function serve(settings: Settings = {}) {
  const { routes = [], maxRequests = 100, budgetBytes = 64 * MIB, needsPassword = true, rules = {} } = settings;
  const port = await freePort();
  const { logger, lines } = keepLines();
  const time = new HeldClock();
  const budget = new BodyBudget(budgetBytes);
  const gate: Deferred<void> = deferred();
  const held: AbortSignal[] = [];
  const holding = route("/held", async (request) => {
    await request.text(MIB);
    held.push(request.signal);
    await gate.promise;
    return textResponse(200, "released");
  });
  const server = await HttpServer.open({
    clock: time.clock,
    openPort: unformedNode("http", { port, logger, rules }).openPort,
    routes: () => [...ROUTES, holding, ...routes],
    async logIn(request) {
      const { user, password } = credentialsOf(request);
      if (password === "wrong") throw new RingtideError("UNAUTHENTICATED", "wrong password");
      return { caller: `${user}/${password}`, hasPassword: user !== "" };
    },
    userOf: (caller) => caller.slice(0, caller.indexOf("/")),
    access: {
      async admitWithoutPassword(request) {
        if (needsPassword && isRelayed((name) => request.header(name)))
          throw new RingtideError("NO_PERMISSION", "not this machine");
      },
      origins: ["https://app.example.com"],
      nodeNames: ["db1.example.com"],
    },
    limits: { maxRequests, unreadMs: UNREAD_MS },
    budget,
  });
  if (server === undefined) throw new Error(`cannot open port ${port}`);
  onTestFinished(async () => {
    gate.resolve();
    const closed = server.close(0);
    time.fire();
    await closed;
  });
  return { server, port, url: `http://${HOST}:${port}`, lines, time, budget, gate, held };
}

type Headers = Readonly<Record<string, string | number>>;

export function headOf(start: string, headers: Headers = {}): string {
  const lines = Object.entries({ host: HOST, ...headers }).map(([name, value]) => `${name}: ${value}\r\n`);
  return `${start} HTTP/1.1\r\n${lines.join("")}\r\n`;
}

/** A client that sends exactly the bytes that a test gives it. */
export class Wire {
  readonly socket: Socket;
  /** Resolves with the code of the error that closed the connection, or "". */
  readonly closed: Promise<string>;
  received = "";

  constructor(to: number | Socket, ...parts: readonly (string | Uint8Array)[]) {
    this.socket = typeof to === "number" ? connect(to, HOST) : to;
    let code = "";
    this.socket.on("data", (chunk) => {
      this.received += String(chunk);
    });
    this.socket.on("error", (error: NodeJS.ErrnoException) => {
      code = error.code ?? error.message;
    });
    this.closed = new Promise((resolve) => this.socket.on("close", () => resolve(code)));
    for (const part of parts) this.socket.write(part);
  }

  /** Returns all that it has received, once that contains the text. */
  async gets(text: string): Promise<string> {
    while (!this.received.includes(text)) {
      if (this.socket.destroyed) throw new Error(`closed without '${text}', after: ${this.received}`);
      await Promise.race([this.closed, new Promise((resolve) => this.socket.once("data", resolve))]);
    }
    return this.received;
  }
}

/** Sends one request on a new connection, and returns the whole response. */
export async function exchange(port: number, start: string, headers: Headers = {}, body: string | Uint8Array = "") {
  const head = headOf(start, { connection: "close", "content-length": Buffer.byteLength(body), ...headers });
  const wire = new Wire(port, Buffer.from(head, "latin1"));
  wire.socket.write(body);
  await wire.closed;
  return wire.received;
}

/** Like `exchange`, but returns only the status and the body. */
export async function ask(...request: Parameters<typeof exchange>): Promise<string> {
  const response = await exchange(...request);
  return `${response.slice(9, 12)} ${response.slice(response.indexOf("\r\n\r\n") + 4)}`.trim();
}

export function until(what: string, holds: () => boolean): Promise<void> {
  return eventually(what, async () => holds());
}
