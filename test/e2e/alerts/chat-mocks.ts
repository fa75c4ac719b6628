/* Mocks of the chat services. Each accepts only its documented format and size, with all formatting disabled. */

import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished } from "vitest";

interface Request {
  readonly url: URL;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

interface Reply {
  readonly status: number;
  readonly headers?: Record<string, string>;
  readonly body?: string;
}

/** What may follow the preformatted text. */
const ONLY_LINKS = /^(\n.* = .*https:\/\/.*)*$/;

function jsonOf({ headers, body }: Request): unknown {
  expect(headers["content-type"]).toBe("application/json");
  return JSON.parse(body);
}

function teams(request: Request): string {
  const message = jsonOf(request) as { attachments: { content: { body: { inlines: { text: string }[] }[] } }[] };
  const card = { type: "AdaptiveCard", version: "1.2" };
  expect(message).toMatchObject({
    type: "message",
    attachments: [{ contentType: "application/vnd.microsoft.card.adaptive", contentUrl: null, content: card }],
  });
  expect(Buffer.byteLength(JSON.stringify(message.attachments), "utf16le")).toBeLessThan(28_000);
  const blocks = message.attachments[0]?.content.body ?? [];
  for (const block of blocks) expect(block).toMatchObject({ type: "RichTextBlock", inlines: [{ type: "TextRun" }] });
  return blocks.map(({ inlines }) => inlines[0]?.text).join("\n");
}

function discord(request: Request): string {
  const { content, ...others } = jsonOf(request) as { content: string };
  expect(others).toEqual({ allowed_mentions: { parse: [] }, flags: 4 });
  expect(request.url.pathname).toBe("/api/v10/webhooks/1/SECRET");
  expect(request.url.search).toBe("?thread_id=7&wait=true");
  expect(request.headers["user-agent"]).toMatch(/^DiscordBot \(.+, .+\)/);
  expect(content.length).toBeLessThanOrEqual(2000);
  const parts = content.split("```");
  expect(parts).toEqual(["", expect.any(String), expect.stringMatching(ONLY_LINKS)]);
  return `${parts[1]?.slice(1, -1)}${parts[2]}`;
}

function telegram(request: Request): string {
  const message = jsonOf(request) as { text: string; entities: { length: number }[] };
  expect(request.url.pathname).toBe("/bot12:SECRET/sendMessage");
  expect(message).toEqual({
    chat_id: expect.stringMatching(/^-100\d*$/),
    text: expect.stringMatching(/^.{1,4096}$/s),
    entities: [{ type: "pre", offset: 0, length: expect.any(Number) }],
    link_preview_options: { is_disabled: true },
  });
  expect(message.text.slice(message.entities[0]?.length)).toMatch(ONLY_LINKS);
  return message.text;
}

function ntfy({ url, headers, body }: Request): string {
  expect(url.pathname).toBe("/SECRET");
  expect([...url.searchParams.keys()]).toEqual(["title"]);
  expect(headers["content-type"]).toBe("text/plain; charset=utf-8");
  expect(headers["priority"]).toMatch(/^(high|default)$/);
  expect(Buffer.byteLength(body)).toBeLessThan(4096);
  return `${url.searchParams.get("title")}\n${body}`;
}

const SERVICES = {
  teams: { read: teams, status: 202, path: "/workflows/1/triggers/manual/paths/invoke?sig=SECRET" },
  discord: { read: discord, status: 200, path: "/api/webhooks/1/SECRET?thread_id=7" },
  telegram: { read: telegram, status: 200, path: "/bot12:SECRET" },
  ntfy: { read: ntfy, status: 200, path: "/SECRET" },
} as const;

interface ChatMock {
  readonly url: string;
  /** What people would see. */
  readonly messages: string[];
  /** The bodies of all requests. */
  readonly bodies: string[];
  /** The responses to the next requests, which show no message. */
  readonly refusals: Reply[];
}

/** Serves on loopback until the test ends. An invalid request is accepted, as by Teams, but fails the test. */
export async function startChat(kind: keyof typeof SERVICES, tlsServer?: Server): Promise<ChatMock> {
  const { read, status, path } = SERVICES[kind];
  const server = (tlsServer ?? createServer()).listen(0, "127.0.0.1");
  const violations: unknown[] = [];
  onTestFinished(() => {
    server.close().closeAllConnections();
    expect(violations).toEqual([]);
  });
  await once(server, "listening");
  const origin = `${tlsServer ? "https" : "http"}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const mock: ChatMock = { url: origin + path, messages: [], bodies: [], refusals: [] };
  server.on("request", (request, response) => {
    const refusal = mock.refusals.shift();
    const receive = (body: string): void => {
      mock.bodies.push(body);
      expect(request.method).toBe("POST");
      const message = read({ url: new URL(request.url ?? "", origin), headers: request.headers, body });
      if (refusal === undefined) mock.messages.push(message);
    };
    void text(request)
      .then(receive)
      .catch((error: unknown) => violations.push(error))
      .then(() => response.writeHead(refusal?.status ?? status, refusal?.headers).end(refusal?.body));
  });
  return mock;
}
