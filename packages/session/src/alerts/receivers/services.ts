/* The formats and limits of the services that notify people. */

import { type HttpPost, type HttpResponse, utf8Bytes, VERSION } from "@ringtide/common";
import { bodyOf, type Digest, type Link, type SizeLimit } from "./digest.ts";
import type { Rate } from "./rate-limit.ts";

export interface Limits {
  readonly size: SizeLimit;
  readonly rate: Rate;
}

export type Request = Pick<HttpPost, "url" | "body"> & Partial<Pick<HttpPost, "headers">>;

/** A documented error after which further requests are useless for a while, and may get the sender blocked. */
interface LastingError {
  readonly pauseMs: number;
  readonly advice: string;
}

export interface ChatService extends Limits {
  readonly requestOf: (digest: Digest, url: URL, chat: string | undefined) => Request;
  /** For a service that reports failures in the body of a successful response. */
  readonly statusOf?: (response: HttpResponse) => number;
  readonly lastingErrorOf?: (response: HttpResponse) => LastingError | undefined;
  /** Returns the chat's new ID, if the response says that it has one. */
  readonly movedChatOf?: (response: HttpResponse) => string | undefined;
  /** What to check after a status from 400 to 404. */
  readonly advice: string;
}

const MINUTE_MS = 60_000;

const characters = (line: string): number => line.length + 1;
const bytes = (line: string): number => utf8Bytes(line).length + 1;

/** RFC 5321 requires servers to accept 64 KB, and an encoding may triple the text. SMTP defines no rate. */
export const EMAIL: Limits = { size: { max: 20_000, sizeOf: bytes }, rate: { burst: 5, intervalMs: 10_000 } };

/** A message may have about 28 KB. A workflow may post 25 in five minutes, but responds with 202 before it tries. */
const teams: ChatService = {
  size: {
    max: 12_000,
    sizeOf: (line) => bytes(JSON.stringify(paragraph(line))),
    sizeOfLink: (link) => bytes(JSON.stringify(linkParagraph(link))),
  },
  rate: { burst: 4, intervalMs: 15_000 },
  requestOf: (digest, url) => ({ url, body: JSON.stringify(teamsMessage(digest)) }),
  statusOf: ({ status, body }) => Number(/endpoint returned HTTP error (\d{3})/.exec(body)?.[1] ?? status),
  advice: "check the URL, and that the workflow is on and accepts requests from anyone",
};

/** The host names of Teams workflows differ by cloud and by age, but their paths end alike. Logic Apps match too. */
export function isWorkflow({ pathname }: URL): boolean {
  return /\/workflows\/[^/]+\/triggers\/[^/]+\/paths\/invoke\/?$/i.test(pathname);
}

export function teamsMessage({ title, lines, links, isFiring }: Digest): object {
  const heading = paragraph(title, { weight: "bolder", color: isFiring ? "attention" : "good" });
  const content = {
    $schema: "http://adaptivecards.io/schemas/adaptive-card.json",
    type: "AdaptiveCard",
    version: "1.2",
    body: [heading, ...lines.map((line) => paragraph(line)), ...links.map(linkParagraph)],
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

function linkParagraph({ text, url }: Link): object {
  return paragraph(text, { color: "accent", selectAction: { type: "Action.OpenUrl", url } });
}

/** Slack accepts one message a second, and short bursts. It may disable an application that ignores this. */
export const SLACK_RATE: Rate = { burst: 3, intervalMs: 1000 };

export function isSlackWebhook({ pathname }: URL): boolean {
  return /^\/services\/T[A-Z\d]+\/B[A-Z\d]+\/\w+$/.test(pathname);
}

const SUPPRESS_EMBEDS = 4;

/** A message may have 2,000 characters. Discord announces its rate in the headers of responses. */
const discord: ChatService = {
  size: { max: 1750, sizeOf: characters },
  rate: { burst: 4, intervalMs: 3000 },
  requestOf: ({ title, lines, links }, url) => ({
    // Without `wait`, Discord reports no error for a message that it did not save.
    url: withParameter(withApiVersion(url), "wait", "true"),
    headers: { "user-agent": `DiscordBot (Ringtide, ${VERSION})` },
    body: JSON.stringify({
      content: ["```", title, ...lines, "```", ...links.map(({ text }) => text)].join("\n"),
      allowed_mentions: { parse: [] },
      flags: SUPPRESS_EMBEDS,
    }),
  }),
  // Discord restricts an address that keeps calling a deleted webhook, or uses an invalid token.
  lastingErrorOf: ({ status }) =>
    status === 401 || status === 404 ? { pauseMs: 60 * MINUTE_MS, advice: "check the webhook's URL" } : undefined,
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
  requestOf: ({ title, lines, links }, url, chat) => {
    const preformatted = [title, ...lines].join("\n");
    const text = [preformatted, ...links.map((link) => link.text)].join("\n");
    // Telegram finds links, mentions and commands in all text that is not preformatted.
    const entities = [{ type: "pre", offset: 0, length: preformatted.length }];
    return {
      url,
      body: JSON.stringify({ chat_id: chat, text, entities, link_preview_options: { is_disabled: true } }),
    };
  },
  // A group gets another ID when it becomes a supergroup, which a change of its settings can cause.
  movedChatOf: ({ body }) => /"migrate_to_chat_id"\s*:\s*(-?\d+)/.exec(body)?.[1],
  advice: "check the token and the chat ID, and that the bot is a member of the chat",
};

/** More than 4,096 bytes would become an attachment. A client may send 60 requests at once, and then one in 5 s. */
const ntfy: ChatService = {
  size: { max: 3500, sizeOf: bytes },
  rate: { burst: 10, intervalMs: 5000 },
  requestOf: (digest, url) => ({
    // A header could not hold all characters.
    url: withParameter(url, "title", digest.title),
    headers: { "content-type": "text/plain; charset=utf-8", priority: digest.isFiring ? "high" : "default" },
    body: bodyOf(digest),
  }),
  // ntfy sends no Retry-After, and ntfy.sh bans clients that keep exceeding a limit.
  lastingErrorOf: ({ status, body }) => {
    if (status !== 429) return undefined;
    if (/"code"\s*:\s*42908/.test(body)) return { pauseMs: 10 * MINUTE_MS, advice: "the daily quota is used up" };
    return { pauseMs: MINUTE_MS, advice: "a limit of the server is reached" };
  },
  advice: "check the topic's URL and its access token",
};

function withParameter(url: URL, name: string, value: string): URL {
  const copy = new URL(url);
  copy.searchParams.set(name, value);
  return copy;
}

export const CHATS = { teams, discord, telegram, ntfy } as const;
