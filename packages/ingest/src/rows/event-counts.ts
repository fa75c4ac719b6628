import type { TopicCount } from "@ringtide/session";

/** The topics that are listed for each reason in one batch. The events of further topics count only in the total. */
const MAX_TOPICS = 20;

interface Events {
  count: number;
  readonly example: string;
  readonly topics: Map<string, { -readonly [Key in keyof TopicCount]: TopicCount[Key] }>;
}

/** The rejections or adjustments of one batch, by reason and MQTT topic. */
export class EventCounts<Reason> {
  readonly #events = new Map<Reason, Events>();

  /** `settings` are those of a rule that would avoid the event. */
  add(reason: Reason, count: number, example: string, topic: string | undefined, settings?: readonly string[]): void {
    if (count === 0) return;
    const events: Events = this.#events.get(reason) ?? { count: 0, example, topics: new Map() };
    if (events.count === 0) this.#events.set(reason, events);
    events.count += count;
    if (topic === undefined) return;
    const known = events.topics.get(topic);
    if (known !== undefined) known.count += count;
    else if (events.topics.size < MAX_TOPICS) events.topics.set(topic, { topic, count, ...(settings && { settings }) });
  }

  topicsOf(reason: Reason): readonly TopicCount[] {
    return Array.from(this.#events.get(reason)?.topics.values() ?? []);
  }

  /** Calls `to` once for each reason, with its first example. */
  report(to: (reason: Reason, count: number, example: string, topics: readonly TopicCount[]) => void): void {
    for (const [reason, { count, example }] of this.#events) to(reason, count, example, this.topicsOf(reason));
  }
}
