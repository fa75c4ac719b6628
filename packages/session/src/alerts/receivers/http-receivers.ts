import type { ReceiversStatus } from "@ringtide/cluster";
import { abortWith, asRingtideError, type Clock, type HttpClient, RingtideError, VERSION } from "@ringtide/common";
import type { AlertMessage, Delivery, ReceiverKind, Receivers } from "../../receivers.ts";
import type { Receiver } from "./parse.ts";
import { alertmanagerBody, webhookBody } from "./payloads.ts";

/** The last valid content of alert_receivers_file. */
export interface ReceiversConfig extends Pick<ReceiversStatus, "file" | "error"> {
  readonly receivers: ReadonlyMap<string, Receiver>;
}

interface HttpReceiversOptions {
  readonly http: HttpClient;
  readonly clock: Clock;
  readonly clusterName: string;
  /** The cluster's time. With one slow wall clock, firing alerts would arrive at Alertmanager already expired. */
  readonly nowMs: () => number;
  readonly config: () => ReceiversConfig;
  readonly onDelivery: (receiver: string, delivery: Delivery) => void;
}

const TIMEOUT_MS = 10_000;
/** Requests are repeated at least once a minute, so an older failure belongs to something that is no longer sent. */
const REPORT_FAILURE_MS = 3 * 60_000;

/** Sends alerts to webhooks and Alertmanagers. */
export class HttpReceivers implements Receivers {
  readonly #options: HttpReceiversOptions;
  /** The addresses whose last request failed. A changed file has new keys. */
  readonly #failures = new WeakMap<URL, { readonly error: string; readonly atMs: number }>();

  constructor(options: HttpReceiversOptions) {
    this.#options = options;
  }

  names(): readonly string[] {
    return [...this.#options.config().receivers.keys()];
  }

  kind(name: string): ReceiverKind | undefined {
    return this.#options.config().receivers.get(name)?.kind;
  }

  status(): ReceiversStatus {
    const { file, error, receivers } = this.#options.config();
    const sinceMs = this.#options.clock.monotonicMs() - REPORT_FAILURE_MS;
    const failures = [...receivers].flatMap(([receiver, { urls }]) =>
      urls.flatMap((url) => {
        const failure = this.#failures.get(url);
        return failure === undefined || failure.atMs < sinceMs ? [] : [{ receiver, error: failure.error }];
      }),
    );
    return { names: this.names(), file, error, failures };
  }

  async send(name: string, alerts: readonly AlertMessage[], signal: AbortSignal): Promise<readonly Delivery[]> {
    const { clock, clusterName, config, nowMs, onDelivery } = this.#options;
    const receiver = config().receivers.get(name);
    if (receiver === undefined)
      throw new RingtideError("CONFIG_INVALID_VALUE", `receiver ${name} is not in alert_receivers_file`);
    const body =
      receiver.kind === "webhook"
        ? webhookBody(clusterName, alerts, name)
        : alertmanagerBody(clusterName, alerts, nowMs());
    const deliveries = await Promise.all(
      receiver.urls.map(async (url) => {
        const delivery = await this.#post(url, receiver, body, signal);
        if (delivery.error === undefined) this.#failures.delete(url);
        else this.#failures.set(url, { error: delivery.error, atMs: clock.monotonicMs() });
        onDelivery(name, delivery);
        return delivery;
      }),
    );
    // One Alertmanager is enough to notify people. The others get the firing alerts with the next repetition.
    if (deliveries.some(({ error }) => error === undefined)) return deliveries;
    const status = deliveries.find((delivery) => delivery.status !== undefined)?.status;
    throw new RingtideError("NET_UNREACHABLE", `receiver ${name}: ${deliveries.map(({ error }) => error).join("; ")}`, {
      details: status === undefined ? {} : { status },
    });
  }

  /** Reports neither the path nor the response's body, which often repeats it: a chat's webhook URL is its password. */
  async #post(url: URL, receiver: Receiver, body: string, signal: AbortSignal): Promise<Delivery> {
    const { http, clock } = this.#options;
    const target = url.host;
    const headers = { "content-type": "application/json", "user-agent": `Ringtide/${VERSION}`, ...receiver.headers };
    const stop = new AbortController();
    const unlink = abortWith(stop, signal);
    const timer = clock.setTimer(TIMEOUT_MS, () =>
      stop.abort(new RingtideError("NET_TIMEOUT", `no response within ${TIMEOUT_MS / 1000} s`)),
    );
    try {
      const status = await http.post({ url, headers, body, signal: stop.signal });
      if (status >= 200 && status < 300) return { target, status };
      const hint = status >= 300 && status < 400 ? " (redirects are not followed)" : "";
      return { target, status, error: `${target} responded with HTTP ${status}${hint}` };
    } catch (error) {
      signal.throwIfAborted();
      return { target, error: `request to ${target} failed: ${asRingtideError(error).message}` };
    } finally {
      timer.cancel();
      unlink();
    }
  }
}
