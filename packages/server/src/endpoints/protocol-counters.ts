import {
  type Clock,
  type Counter,
  type ErrorCode,
  type Metrics,
  printable,
  type RingtideError,
  withoutTokens,
} from "@ringtide/common";
import type { ProtocolEvents, ProtocolStatus, RejectedUnit, TopicEvents } from "@ringtide/proto";
import type { Adjustment, Protocol, ProtocolCounts, ShedReason, TopicCount, WriteProtocol } from "@ringtide/session";

const PROTOCOLS: readonly Protocol[] = ["sql", "rest", "line", "mqtt", "prometheus"];
const MAX_EXAMPLE_LENGTH = 300;
const MAX_TOPICS = 20;
const MAX_DATABASES = 20;
/** A database is listed for this long after a write. */
const DATABASE_MS = 5 * 60_000;
/** Matches the text that precedes a password in a statement, a field, a JSON object, a URL or a header. */
const BEFORE_PASSWORD =
  /\b(?:create|alter)\s+user\s+\S+\s+(?:set\s+password\s+)?|(?:password|passwd|pwd|secret|token)\\?["']?\s*[=:]\s*|\bpassword\s+(?=\\?["'])|[?&]p=|\bauthorization:\s*/i;

/** The ports that serve one protocol each. `nodetool protocols` omits their counters. */
type ClientPort = "client" | "iotdb";

export function isClientPort(name: string): name is ClientPort {
  return name === "client" || name === "iotdb";
}

export interface PortCounts {
  written(rows: number): void;
  refused(error: RingtideError): void;
}

interface Events {
  count: number;
  readonly units: Partial<Record<RejectedUnit, number>>;
  example: string;
  lastMs: number;
  /** The most recent topic comes last. */
  readonly topics: Map<string, TopicCount & { readonly lastMs: number }>;
}

interface Tally {
  points: number;
  lastWriteMs: number | undefined;
  /** The time of the last write to each database. The most recent comes last. */
  readonly databases: Map<string, number>;
  readonly refused: Map<ErrorCode, Events>;
  readonly adjusted: Map<Adjustment, Events>;
}

/** Counts what each protocol wrote, refused and adjusted, for the metrics and for the node's status. */
export class ProtocolCounters implements ProtocolCounts {
  readonly #clock: Clock;
  readonly #tallies = new Map<Protocol | ClientPort, Tally>();
  readonly #written: Counter;
  readonly #refused: Counter;
  readonly #adjusted: Counter;
  readonly #shed: Counter;
  readonly #shedTotals: Record<ShedReason, number> = { rejected: 0, abandoned: 0 };
  #lastShedMs: number | undefined;

  constructor(metrics: Metrics, clock: Clock) {
    this.#clock = clock;
    this.#written = metrics.counter({
      name: "ringtide_protocol_written_points_total",
      help: "Points written through /sql (sql), IoTDB's REST API (rest), line protocol over HTTP (line), MQTT (mqtt) and remote write (prometheus)",
      labels: ["protocol"],
    });
    this.#refused = metrics.counter({
      name: "ringtide_protocol_refused_total",
      help: "Requests, messages, lines and fields that were rejected, by error code",
      labels: ["protocol", "code"],
    });
    this.#adjusted = metrics.counter({
      name: "ringtide_protocol_adjusted_total",
      help: "Timestamps, values and messages that were changed or skipped without an error, by reason",
      labels: ["protocol", "reason"],
    });
    this.#shed = metrics.counter({
      name: "ringtide_shed_writes_total",
      help: "Write requests that an overloaded node rejected (reason rejected), or dropped because the sender had disconnected (reason abandoned)",
      labels: ["protocol", "reason"],
    });
    // Prometheus sees the first event as an increase only if the counter starts at 0, so the usual ones do.
    for (const protocol of PROTOCOLS) {
      this.#written.add(0, { protocol });
      for (const code of ["TYPE_MISMATCH", "UNAUTHENTICATED"]) this.#refused.add(0, { protocol, code });
      this.#adjusted.add(0, { protocol, reason: "expired" });
      this.#shed.add(0, { protocol, reason: "rejected" });
    }
  }

  written(protocol: Protocol, points: number, database?: string): void {
    if (points === 0) return;
    this.#addWritten(protocol, points);
    this.#written.add(points, { protocol });
    if (database === undefined) return;
    const { databases } = this.#tallyOf(protocol);
    databases.delete(database);
    databases.set(database, this.#clock.monotonicMs());
    for (const oldest of databases.keys()) if (databases.size > MAX_DATABASES) databases.delete(oldest);
  }

  refused(
    protocol: Protocol,
    code: ErrorCode,
    count: number,
    example: string,
    topics: readonly TopicCount[] = [],
    unit?: RejectedUnit,
  ): void {
    if (count === 0) return;
    const { units } = this.#addRefused(protocol, code, count, example, topics);
    if (unit !== undefined) units[unit] = (units[unit] ?? 0) + count;
    this.#refused.add(count, { protocol, code });
  }

  adjusted(
    protocol: Protocol,
    how: Adjustment,
    count: number,
    example: string,
    topics: readonly TopicCount[] = [],
  ): void {
    if (count === 0) return;
    this.#add(this.#tallyOf(protocol).adjusted, how, count, example, topics);
    this.#adjusted.add(count, { protocol, reason: how });
  }

  shed(protocol: WriteProtocol, reason: ShedReason, isOverloaded: boolean): void {
    this.#shed.add(1, { protocol, reason });
    this.#shedTotals[reason]++;
    if (isOverloaded) this.#lastShedMs = this.#clock.monotonicMs();
  }

  get shedWrites(): Readonly<Record<ShedReason | "agoMs", number>> | undefined {
    if (this.#lastShedMs === undefined) return undefined;
    return { ...this.#shedTotals, agoMs: Math.round(this.#clock.monotonicMs() - this.#lastShedMs) };
  }

  /** Leaves out the errors on which the client libraries retry by themselves. */
  ofPort(port: ClientPort): PortCounts {
    return {
      written: (rows) => {
        if (rows > 0) this.#addWritten(port, rows);
      },
      refused: ({ code, spec, message }) => {
        if (spec.retryable || code === "QUERY_CANCELLED") return;
        // The later lines of a message quote the statement.
        this.#addRefused(port, code, 1, message.split("\n", 1)[0] ?? "");
      },
    };
  }

  /** The counters of the protocols that have been used since the node started. */
  get status(): readonly ProtocolStatus[] {
    const nowMs = this.#clock.monotonicMs();
    const listOf = (events: ReadonlyMap<string, Events>): ProtocolEvents[] =>
      Array.from(events, ([reason, { count, units, example, lastMs, topics }]) => ({
        reason,
        count,
        ...units,
        example,
        agoMs: Math.round(nowMs - lastMs),
        ...(topics.size > 0 && { topics: topicsOf(topics, nowMs) }),
      }));
    return Array.from(this.#tallies, ([protocol, { points, lastWriteMs, databases, refused, adjusted }]) => ({
      protocol,
      points,
      ...(lastWriteMs !== undefined && { writtenAgoMs: Math.round(nowMs - lastWriteMs) }),
      ...(databases.size > 0 && {
        databases: Array.from(databases).flatMap(([path, lastMs]) => (nowMs - lastMs < DATABASE_MS ? path : [])),
      }),
      refused: listOf(refused),
      adjusted: listOf(adjusted),
    }));
  }

  #addWritten(protocol: Protocol | ClientPort, points: number): void {
    const tally = this.#tallyOf(protocol);
    tally.points += points;
    tally.lastWriteMs = this.#clock.monotonicMs();
  }

  #addRefused(
    protocol: Protocol | ClientPort,
    code: ErrorCode,
    count: number,
    example: string,
    topics: readonly TopicCount[] = [],
  ): Events {
    // A client that confuses its settings sends the password as the user name. The audit log has the name.
    const shown = code === "UNAUTHENTICATED" ? "the user name or password is missing or wrong" : example;
    return this.#add(this.#tallyOf(protocol).refused, code, count, shown, topics);
  }

  #tallyOf(protocol: Protocol | ClientPort): Tally {
    let tally = this.#tallies.get(protocol);
    if (tally === undefined) {
      tally = { points: 0, lastWriteMs: undefined, databases: new Map(), refused: new Map(), adjusted: new Map() };
      this.#tallies.set(protocol, tally);
    }
    return tally;
  }

  #add<Reason>(
    events: Map<Reason, Events>,
    reason: Reason,
    count: number,
    example: string,
    topics: readonly TopicCount[] = [],
  ): Events {
    const lastMs = this.#clock.monotonicMs();
    const earlier = events.get(reason);
    const known: Events["topics"] = earlier?.topics ?? new Map();
    for (const added of topics) {
      const topic = known.has(added.topic) ? added.topic : safeExample(added.topic);
      // A rule for a shortened topic would match nothing.
      const settings = topic === added.topic ? added.settings : undefined;
      const total = added.count + (known.get(topic)?.count ?? 0);
      known.delete(topic);
      known.set(topic, { topic, count: total, lastMs, ...(settings && { settings }) });
    }
    for (const topic of known.keys()) if (known.size > MAX_TOPICS) known.delete(topic);
    const units = earlier?.units ?? {};
    const sum = { count: (earlier?.count ?? 0) + count, units, example: safeExample(example), lastMs, topics: known };
    events.set(reason, sum);
    return sum;
  }
}

function topicsOf(topics: Events["topics"], nowMs: number): readonly TopicEvents[] {
  return Array.from(topics.values(), ({ lastMs, ...events }) => ({
    ...events,
    agoMs: Math.round(nowMs - lastMs),
  })).reverse();
}

/** Shortens a client's text, escapes its control characters, and cuts it off where a password may begin. */
function safeExample(text: string): string {
  const start = withoutTokens(text.slice(0, 2 * MAX_EXAMPLE_LENGTH)).slice(0, MAX_EXAMPLE_LENGTH + 1);
  const secret = BEFORE_PASSWORD.exec(start);
  const escaped = printable(secret === null ? start : `${start.slice(0, secret.index + secret[0].length)}***`);
  const shown = escaped.length > MAX_EXAMPLE_LENGTH ? `${escaped.slice(0, MAX_EXAMPLE_LENGTH - 1)}…` : escaped;
  // A slice would keep the whole request in memory. The copy also replaces a surrogate pair that was cut in half.
  return Buffer.from(shown).toString();
}
