import type { ReceiversStatus } from "@ringtide/cluster";
import { addressText, RingtideError } from "@ringtide/common";
import type { AlertMessage, Delivery, ReceiverKind, Receivers } from "../../receivers.ts";
import { Channel, type ChannelOptions } from "./channel.ts";
import type { Receiver } from "./parse.ts";
import { RateLimit } from "./rate-limit.ts";

/** The last valid content of alert_receivers_file. */
export interface ReceiversConfig extends Pick<ReceiversStatus, "file" | "error"> {
  readonly receivers: ReadonlyMap<string, Receiver>;
}

interface NodeReceiversOptions extends ChannelOptions {
  readonly config: () => ReceiversConfig;
}

/** Requests are repeated at least once a minute, so an older failure belongs to something that is no longer sent. */
const REPORT_FAILURE_MS = 3 * 60_000;

/** Sends the alerts of all rules of a node. */
export class NodeReceivers implements Receivers {
  readonly #options: NodeReceiversOptions;
  /** A changed file has new keys in both maps. */
  readonly #channels = new WeakMap<Receiver, readonly Channel[]>();
  readonly #failures = new WeakMap<Receiver, { readonly errors: readonly string[]; readonly atMs: number }>();
  /** By destination, so that a limit outlasts a change of the file, and covers all receivers with that destination. */
  readonly #limits = new Map<string, RateLimit>();

  constructor(options: NodeReceiversOptions) {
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
    const failures = [...receivers].flatMap(([name, receiver]) => {
      const last = this.#failures.get(receiver);
      return last === undefined || last.atMs < sinceMs
        ? []
        : last.errors.map((text) => ({ receiver: name, error: text }));
    });
    return { names: this.names(), file, error, failures };
  }

  async send(name: string, alerts: readonly AlertMessage[], signal: AbortSignal): Promise<readonly Delivery[]> {
    const { clock, config } = this.#options;
    const receiver = config().receivers.get(name);
    if (receiver === undefined)
      throw new RingtideError("CONFIG_INVALID_VALUE", `receiver ${name} is not in alert_receivers_file`);
    const channels = this.#channels.get(receiver) ?? this.#open(name, receiver);
    const deliveries = (await Promise.all(channels.map((channel) => channel.send(alerts, signal)))).flat();
    const errors = deliveries.flatMap(({ error }) => error ?? []);
    this.#failures.set(receiver, { errors, atMs: clock.monotonicMs() });
    // One Alertmanager is enough to notify people. The others get the alerts with the next repetition.
    if (errors.length < deliveries.length) return deliveries;
    const status = deliveries.find((delivery) => delivery.status !== undefined)?.status;
    throw new RingtideError("NET_UNREACHABLE", `receiver ${name}: ${errors.join("; ")}`, {
      details: status === undefined ? {} : { status },
    });
  }

  #open(name: string, receiver: Receiver): readonly Channel[] {
    const { clock, config } = this.#options;
    const current = new Set(config().receivers.values().flatMap(destinationsOf));
    for (const destination of this.#limits.keys()) if (!current.has(destination)) this.#limits.delete(destination);
    const channels = destinationsOf(receiver).map((destination, address) => {
      const limit = this.#limits.get(destination) ?? new RateLimit(clock);
      this.#limits.set(destination, limit);
      return new Channel(this.#options, name, receiver, address, limit);
    });
    this.#channels.set(receiver, channels);
    return channels;
  }
}

/** For each address, what the service applies its rate limit to. ntfy counts a client's requests to all topics. */
function destinationsOf(receiver: Receiver): readonly string[] {
  if (receiver.kind === "email") return [`${addressText(receiver.server)} ${receiver.from}`];
  return receiver.urls.map((url) => (receiver.kind === "ntfy" ? url.origin : `${url.href} ${receiver.chat ?? ""}`));
}
