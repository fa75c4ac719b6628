import {
  abortWith,
  addressText,
  asRingtideError,
  type Clock,
  durationText,
  type HttpClient,
  type Logger,
  type Mail,
  type Mailer,
  RingtideError,
  VERSION,
} from "@ringtide/common";
import type { AlertMessage, Delivery } from "../../receivers.ts";
import { DeferredMail } from "./deferred-mail.ts";
import { bodyOf, type Digest, digestOf } from "./digest.ts";
import { Outbox } from "./outbox.ts";
import type { HttpReceiver, MailReceiver, Receiver } from "./parse.ts";
import { alertmanagerBody, webhookBody } from "./payloads.ts";
import { type Rate, type RateLimit, requestedPauseMs } from "./rate-limit.ts";
import {
  CHATS,
  type ChatService,
  EMAIL,
  isSlackWebhook,
  isWorkflow,
  type Limits,
  type Request,
  SLACK_RATE,
  teamsMessage,
} from "./services.ts";

export interface ChannelOptions {
  readonly http: HttpClient;
  readonly mailer: Mailer | undefined;
  /** Whether to retry temporarily refused recipients in the background. A command that exits soon cannot. */
  readonly retriesRecipients?: boolean;
  readonly clock: Clock;
  readonly logger?: Logger;
  readonly clusterName: string;
  /** The cluster's time. With one slow wall clock, firing alerts would arrive at Alertmanager already expired. */
  readonly nowMs: () => number;
  readonly onDelivery?: (receiver: string, delivery: Delivery) => void;
}

type Send = (alerts: readonly AlertMessage[], signal: AbortSignal) => Promise<readonly Delivery[]>;
type SendDigest = (digest: Digest, signal: AbortSignal) => ReturnType<Send>;

interface HttpDelivery extends Delivery {
  /** The header Date of a successful response. NaN if it has none. */
  readonly serverMs?: number;
  /** The new ID of a chat that has refused the message for that reason. */
  readonly movedChat?: string | undefined;
}

interface MailOutcome {
  readonly deliveries: readonly Delivery[];
  /** The temporarily refused recipients of an accepted message. Undefined if the server accepted it for nobody. */
  readonly deferred: readonly string[] | undefined;
}

const HTTP_TIMEOUT_MS = 10_000;
/** SMTP takes about ten round trips, and some servers delay their greeting on purpose. */
const MAIL_TIMEOUT_MS = 25_000;
/** The header Date has only whole seconds, so a smaller difference of the clocks cannot be measured. */
const MIN_SKEW_MS = 2000;
const SMTP_OK = 250;
/** One wrong header must not disable a chat for long. */
const MAX_CHAT_PAUSE_MS = 10 * 60_000;
/** Programs rely on a retry every minute, and some servers give Retry-After in milliseconds. */
const MAX_WEBHOOK_PAUSE_MS = 60_000;
const CONNECTOR_PATH = /^\/webhook(b2)?\/[^/]+\/IncomingWebhook\//i;

/** Sends alerts to one address of a receiver. */
export class Channel {
  /** Returns failures as deliveries. Rejects if the signal aborts. */
  readonly send: Send;
  readonly #options: ChannelOptions;
  readonly #name: string;
  readonly #limit: RateLimit;
  /** How far the cluster's time was ahead of Alertmanager's at its last response. */
  #aheadMs = 0;

  /** `address` is a position in the receiver's URLs. */
  constructor(options: ChannelOptions, name: string, receiver: Receiver, address: number, limit: RateLimit) {
    this.#options = options;
    this.#name = name;
    this.#limit = limit;
    this.send =
      receiver.kind === "email"
        ? this.#mailSender(receiver)
        : this.#httpSender(receiver, receiver.urls[address] as URL);
  }

  #httpSender(receiver: HttpReceiver, url: URL): Send {
    const { clusterName } = this.#options;
    const { kind } = receiver;
    if (kind === "alertmanager")
      return async (alerts, signal) => [await this.#postToAlertmanager(receiver, url, alerts, signal)];
    if (kind !== "webhook") return this.#chatSender(receiver, url, CHATS[kind]);
    if (CONNECTOR_PATH.test(url.pathname)) return this.#chatSender(receiver, url, CHATS.teams);
    return async (alerts, signal) => {
      if (isSlackWebhook(url)) await this.#waitForTurn(SLACK_RATE, signal);
      // Teams shows only the card. Other workflows have the same path, so the fields and the rate stay a webhook's.
      const card = isWorkflow(url) ? teamsMessage(digestOf(clusterName, [alerts], CHATS.teams.size)) : undefined;
      return [await this.#post(receiver, { url, body: webhookBody(clusterName, alerts, this.#name, card) }, signal)];
    };
  }

  #chatSender(receiver: HttpReceiver, url: URL, service: ChatService): Send {
    let { chat } = receiver;
    return this.#paced(service, async (digest, signal) => {
      const post = (): Promise<HttpDelivery> =>
        this.#post(receiver, service.requestOf(digest, url, chat), signal, service);
      const delivery = await post();
      if (delivery.movedChat === undefined) return [delivery];
      chat = delivery.movedChat;
      this.#options.logger?.warn('the chat has a new ID: update "chat" of the receiver', {
        receiver: this.#name,
        chat,
      });
      return [await post()];
    });
  }

  #mailSender(receiver: MailReceiver): Send {
    const { clock, logger, retriesRecipients } = this.#options;
    const retries = new DeferredMail({
      clock,
      logger: logger?.child({ receiver: this.#name }),
      send: async (content, to) => {
        const { deferred = to } = await this.#mail(receiver, { ...content, to }, new AbortController().signal);
        return deferred;
      },
    });
    return this.#paced(EMAIL, async (digest, signal) => {
      const content = { subject: digest.title, text: `${bodyOf(digest)}\n` };
      const { deliveries, deferred } = await this.#mail(receiver, { ...content, to: receiver.to }, signal);
      if (retriesRecipients && deferred !== undefined) retries.add(content, deferred);
      return deliveries;
    });
  }

  #paced({ size, rate }: Limits, send: SendDigest): Send {
    const { clusterName } = this.#options;
    const outbox = new Outbox({
      waitForTurn: (signal) => this.#waitForTurn(rate, signal),
      digestOf: (rules) => digestOf(clusterName, rules, size),
      send,
    });
    return (alerts, signal) => outbox.send(alerts, signal);
  }

  /** During a requested pause, rules fail at once, so that SHOW ALERTS has the reason. */
  async #waitForTurn(rate: Rate, signal: AbortSignal): Promise<void> {
    if (this.#limit.refusal === undefined) await this.#limit.wait(rate, signal);
  }

  /** Alertmanager ignores an end that is in the future by its own clock, so such an end is repeated with its time. */
  async #postToAlertmanager(
    receiver: HttpReceiver,
    url: URL,
    alerts: readonly AlertMessage[],
    signal: AbortSignal,
  ): Promise<Delivery> {
    const { clusterName, nowMs } = this.#options;
    const post = (some: readonly AlertMessage[]): Promise<HttpDelivery> =>
      this.#post(receiver, { url, body: alertmanagerBody(clusterName, some, nowMs()) }, signal);
    // Otherwise a repetition would revive a resolved alert until the second request.
    const sent = this.#aheadMs < MIN_SKEW_MS ? alerts : alerts.map((alert) => endedBy(alert, nowMs() - this.#aheadMs));
    const { serverMs = Number.NaN, ...delivery } = await post(sent);
    if (Number.isNaN(serverMs)) return delivery;
    this.#aheadMs = nowMs() - serverMs;
    const early = sent.filter((alert) => endsAfter(alert, serverMs)).map((alert) => endedBy(alert, serverMs));
    return early.length === 0 ? delivery : await post(early);
  }

  async #post(
    receiver: HttpReceiver,
    request: Request,
    signal: AbortSignal,
    service?: ChatService,
  ): Promise<HttpDelivery> {
    const { refusal } = this.#limit;
    if (refusal !== undefined) return refusal;
    const delivery = await this.#request(receiver, request, signal, service);
    this.#options.onDelivery?.(this.#name, delivery);
    return delivery;
  }

  /** Reports neither the path nor the response's body, which often repeats it: a chat's webhook URL is its password. */
  async #request(
    receiver: HttpReceiver,
    request: Request,
    signal: AbortSignal,
    service: ChatService | undefined,
  ): Promise<HttpDelivery> {
    const { http, nowMs } = this.#options;
    const { proxy } = receiver;
    const target = request.url.host;
    const route = proxy === undefined ? target : `${target} through the proxy ${proxy.host}`;
    const defaults = { "content-type": "application/json", "user-agent": `Ringtide/${VERSION}` };
    const headers = { ...defaults, ...request.headers, ...receiver.headers };
    try {
      const response = await this.#within(HTTP_TIMEOUT_MS, signal, (limited) =>
        http.post({ ...request, headers, proxy, readsBody: service !== undefined, signal: limited }),
      );
      const status = service?.statusOf?.(response) ?? response.status;
      const maxPauseMs = service === undefined ? MAX_WEBHOOK_PAUSE_MS : MAX_CHAT_PAUSE_MS;
      const requestedMs = Math.min(maxPauseMs, requestedPauseMs({ ...response, status }, nowMs()));
      const lasting = requestedMs === 0 ? service?.lastingErrorOf?.(response) : undefined;
      const pauseMs = lasting?.pauseMs ?? requestedMs;
      const advice = lasting?.advice ?? adviceOn(status, service);
      const error = `${route} responded with HTTP ${status}${hintOf(advice, pauseMs)}`;
      const failure =
        status >= 200 && status < 300
          ? undefined
          : { target, status, error, movedChat: service?.movedChatOf?.(response) };
      if (pauseMs > 0) this.#limit.pause(pauseMs, failure);
      return failure ?? { target, status, serverMs: Date.parse(response.headers["date"] ?? "") };
    } catch (error) {
      signal.throwIfAborted();
      const mayNeedProxy = service !== undefined && proxy === undefined;
      const hint = mayNeedProxy ? ' (if this network requires a proxy, set "proxy" for the receiver)' : "";
      return { target, error: `request to ${route} failed: ${asRingtideError(error).message}${hint}` };
    }
  }

  async #mail(
    { server, from, to }: MailReceiver,
    message: Omit<Mail, "from">,
    signal: AbortSignal,
  ): Promise<MailOutcome> {
    const { mailer, logger, onDelivery } = this.#options;
    if (mailer === undefined) throw new RingtideError("ALERT_NOT_DELIVERED", "this node cannot send e-mail");
    const target = addressText(server);
    const mail = { ...message, from };
    let deferred: readonly string[] | undefined;
    const deliveries: Delivery[] = [];
    try {
      const refused = await this.#within(MAIL_TIMEOUT_MS, signal, (limited) => mailer.send(server, mail, limited));
      deliveries.push({ target, status: SMTP_OK });
      const temporary = refused.filter(({ status = 0 }) => status >= 400 && status < 500);
      deferred = temporary.flatMap(({ index }) => mail.to[index] ?? []);
      for (const { index, status } of refused) {
        const position = to.indexOf(mail.to[index] ?? "") + 1;
        const error = `${target} refused recipient ${position} of ${to.length} (SMTP ${status})`;
        logger?.warn("alert was not delivered to a recipient", { receiver: this.#name, reason: error });
        deliveries.push({ target, status, error });
      }
    } catch (error) {
      signal.throwIfAborted();
      const { message: reason, details } = asRingtideError(error);
      const status = typeof details["status"] === "number" ? details["status"] : undefined;
      deliveries.push({ target, status, error: `e-mail through ${target} failed: ${reason}` });
    }
    for (const delivery of deliveries) onDelivery?.(this.#name, delivery);
    return { deliveries, deferred };
  }

  async #within<T>(timeoutMs: number, signal: AbortSignal, work: (limited: AbortSignal) => Promise<T>): Promise<T> {
    const stop = new AbortController();
    const unlink = abortWith(stop, signal);
    const timer = this.#options.clock.setTimer(timeoutMs, () =>
      stop.abort(new RingtideError("NET_TIMEOUT", `no response within ${timeoutMs / 1000} s`)),
    );
    try {
      return await work(stop.signal);
    } finally {
      timer.cancel();
      unlink();
    }
  }
}

function endsAfter({ endsAtMs }: AlertMessage, timeMs: number): boolean {
  return endsAtMs !== undefined && endsAtMs > timeMs;
}

function endedBy(alert: AlertMessage, timeMs: number): AlertMessage {
  return endsAfter(alert, timeMs)
    ? { ...alert, startsAtMs: Math.min(alert.startsAtMs, timeMs), endsAtMs: timeMs }
    : alert;
}

function adviceOn(status: number, service: ChatService | undefined): string | undefined {
  if (status >= 300 && status < 400) return "redirects are not followed";
  return status >= 400 && status <= 404 ? service?.advice : undefined;
}

function hintOf(advice: string | undefined, pauseMs: number): string {
  const hints = advice === undefined ? [] : [advice];
  if (pauseMs > 0) hints.push(`requests pause for ${durationText(pauseMs)}`);
  return hints.length === 0 ? "" : ` (${hints.join("; ")})`;
}
