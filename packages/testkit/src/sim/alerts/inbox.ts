import { Violation } from "../checks/violation.ts";

/** The time for which one device fires. */
export interface Episode {
  readonly device: string;
  readonly startsAtMs: number;
  endsAtMs: number | undefined;
}

export interface ReceivedEpisode extends Episode {
  readonly labels: SentAlert["labels"];
  /** When its first message arrived. */
  readonly announcedMs: number;
}

interface SentAlert {
  readonly status?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly startsAt: string;
  readonly endsAt: string;
}

/** Rebuilds episodes from accepted requests, as a receiver would. */
export class Inbox {
  readonly #alerts: (SentAlert & { readonly isResolved: boolean; readonly receivedMs: number })[] = [];

  /** Accepts the body of a request to a webhook or to Alertmanager. */
  add(body: string, nowMs: number): void {
    const json = JSON.parse(body) as SentAlert[] | { readonly alerts: SentAlert[] };
    for (const alert of Array.isArray(json) ? json : json.alerts) {
      const isResolved = alert.status === undefined ? Date.parse(alert.endsAt) <= nowMs : alert.status === "resolved";
      this.#alerts.push({ ...alert, isResolved, receivedMs: nowMs });
    }
  }

  get repetitions(): number {
    const distinct = this.#alerts.map(({ labels, startsAt, isResolved }) =>
      JSON.stringify([labels, startsAt, isResolved]),
    );
    return this.#alerts.length - new Set(distinct).size;
  }

  /** Throws if the messages of an episode contradict each other. */
  episodesOf(rule: string): readonly ReceivedEpisode[] {
    const episodes = new Map<string, ReceivedEpisode>();
    for (const { labels, startsAt, endsAt, isResolved, receivedMs } of this.#alerts) {
      if (labels["alertname"] !== rule) continue;
      const id = `${JSON.stringify(labels)} since ${startsAt}`;
      const known = episodes.get(id);
      if (known === undefined) {
        if (isResolved) throw new Violation("an episode fires before it resolves", id);
        episodes.set(id, {
          device: labels["device"] ?? "",
          startsAtMs: Date.parse(startsAt),
          endsAtMs: undefined,
          labels,
          announcedMs: receivedMs,
        });
      } else if (isResolved) {
        known.endsAtMs ??= Date.parse(endsAt);
        if (known.endsAtMs !== Date.parse(endsAt)) throw new Violation("an episode has one end", id);
      }
    }
    return [...episodes.values()];
  }
}
