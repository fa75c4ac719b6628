/* The formats and limits of the services that notify people. */

import { type HttpPost, type HttpResponse, utf8Bytes, VERSION } from "@ringtide/common";
import type { Digest, SizeLimit } from "./digest.ts";
import type { Rate } from "./rate-limit.ts";

export interface Limits {
  readonly size: SizeLimit;
  readonly rate: Rate;
}

export type Request = Pick<HttpPost, "url" | "body"> & Partial<Pick<HttpPost, "headers">>;

export interface ChatService extends Limits {
  readonly requestOf: (digest: Digest, url: URL, chat: string | undefined) => Request;
  /** For a service that reports failures in the body of a successful response. */
  readonly statusOf?: (response: HttpResponse) => number;
  /** What to check after a status from 400 to 404. */
  readonly advice: string;
}

const characters = (line: string): number => line.length + 1;
const bytes = (line: string): number => utf8Bytes(line).length + 1;

/** RFC 5321 requires servers to accept 64 KB, and an encoding may triple the text. SMTP defines no rate. */
export const EMAIL: Limits = { size: { max: 20_000, sizeOf: bytes }, rate: { burst: 5, intervalMs: 10_000 } };

/** A message may have about 28 KB. A workflow may post 25 in five minutes, but responds with 202 before it tries. */
const teams: ChatService = {
  size: { max: 12_000, sizeOf: (line) => bytes(JSON.stringify(paragraph(line))) },
  rate: { burst: 4, intervalMs: 15_000 },
  requestOf: (digest, url) => ({ url, body: JSON.stringify(teamsMessage(digest)) }),
  statusOf: ({ status, body }) => Number(/endpoint returned HTTP error (\d{3})/.exec(body)?.[1] ?? status),
  advice: "check the URL, and that the workflow is on and accepts requests from anyone",
};

/** The host names of Teams workflows differ by cloud and by age, but their paths end alike. Logic Apps match too. */
export function isWorkflow({ pathname }: URL): boolean {
  return /\/workflows\/[^/]+\/triggers\/[^/]+\/paths\/invoke\/?$/i.test(pathname);
}

export function teamsMessage({ title, lines, isFiring }: Digest): object {
  const heading = paragraph(title, { weight: "bolder", color: isFiring ? "attention" : "good" });
  const content = {
    $schema: "http://adaptivecards.io/schemas/adaptive-card.json",
    type: "AdaptiveCard",
    version: "1.2",
    body: [heading, ...lines.map((line) => paragraph(line))],
    msteams: { width: "Full" },
  };
  return {
    type: "message",
    attachments: [{ contentType: "application/vnd.microsoft.card.adaptive", contentUrl: null, content }],
  };
}

/** Unlike a TextBlock, a TextRun does not interpret Markdown. */
function paragraph(text: string, style: object = {}): object {
  return { type: "RichTextBlock", inlines: [{ type: "TextRun", text, ...style }] };
}

const SUPPRESS_EMBEDS = 4;

/** A message may have 2,000 characters. Discord announces its rate in the headers of responses. */
const discord: ChatService = {
  size: { max: 1750, sizeOf: characters },
  rate: { burst: 4, intervalMs: 3000 },
  requestOf: ({ title, lines }, url) => ({
    // Without `wait`, Discord reports no error for a message that it did not save.
    url: withParameter(withApiVersion(url), "wait", "true"),
    headers: { "user-agent": `DiscordBot (Ringtide, ${VERSION})` },
    body: JSON.stringify({
      content: ["```", title, ...lines, "```"].join("\n"),
      allowed_mentions: { parse: [] },
      flags: SUPPRESS_EMBEDS,
    }),
  }),
  advice: "check the webhook's URL; a forum channel needs ?thread_id=ID",
};

/** The URL that Discord shows has no version. That selects version 6, whose Retry-After is in milliseconds. */
function withApiVersion(url: URL): URL {
  const copy = new URL(url);
  copy.pathname = url.pathname.replace(/^\/api\/webhooks\//, "/api/v10/webhooks/");
  return copy;
}

/** A message may have 4,096 characters. A bot may send one a second to a chat, and 20 a minute to a group. */
const telegram: ChatService = {
  size: { max: 3800, sizeOf: characters },
  rate: { burst: 1, intervalMs: 4000 },
  requestOf: ({ title, lines }, url, chat) => {
    const text = [title, ...lines].join("\n");
    // Telegram finds links, mentions and commands in all text that is not preformatted.
    const entities = [{ type: "pre", offset: 0, length: text.length }];
    return {
      url,
      body: JSON.stringify({ chat_id: chat, text, entities, link_preview_options: { is_disabled: true } }),
    };
  },
  advice: "check the token and the chat ID, and that the bot is a member of the chat",
};

/** More than 4,096 bytes would become an attachment. A client may send 60 requests at once, and then one in 5 s. */
const ntfy: ChatService = {
  size: { max: 3500, sizeOf: bytes },
  rate: { burst: 10, intervalMs: 5000 },
  requestOf: ({ title, lines, isFiring }, url) => ({
    // A header could not hold all characters.
    url: withParameter(url, "title", title),
    headers: { "content-type": "text/plain; charset=utf-8", priority: isFiring ? "high" : "default" },
    body: lines.join("\n"),
  }),
  advice: "check the topic's URL and its access token",
};

function withParameter(url: URL, name: string, value: string): URL {
  const copy = new URL(url);
  copy.searchParams.set(name, value);
  return copy;
}

export const CHATS = { teams, discord, telegram, ntfy } as const;
