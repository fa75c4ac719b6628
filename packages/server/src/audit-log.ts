import type { Clock, Logger } from "@ringtide/common";
import type { Audit, AuditEvent } from "@ringtide/session";

/** The number of refusals per user and host that are logged individually in `WINDOW_MS`. The rest are counted. */
const LINES = 20;
const WINDOW_MS = 60_000;
/** The limit on user and host pairs that are tracked separately. Further pairs share one counter. */
const MAX_SOURCES = 1000;

interface Source {
  lines: number;
  /** The last refusal that was counted but not logged. */
  last: AuditEvent | undefined;
  unwritten: number;
}

/** Logs each audit event as a line of JSON. Repeated refusals are summarized, so that they cannot fill the disk. */
export function auditTo(logger: Logger, clock: Clock): Audit {
  const sources = new Map<string, Source>();
  const write = ({ event, ...fields }: AuditEvent, more: object = {}) => {
    const level = isRefusal(event) ? "warn" : "info";
    logger[level](`audit: ${event}`, { ...fields, ...more });
  };
  const sum = () => {
    for (const { last, unwritten } of sources.values()) if (last !== undefined) write(last, { repeated: unwritten });
    sources.clear();
  };
  return (event) => {
    if (!isRefusal(event.event)) return write(event);
    if (sources.size === 0) clock.setTimer(WINDOW_MS, sum);
    const source = sourceOf(sources, event);
    if (source.lines++ < LINES) return write(event);
    source.last = event;
    source.unwritten++;
  };
}

function isRefusal(event: AuditEvent["event"]): boolean {
  return event === "refused" || event === "log-in refused";
}

function sourceOf(sources: Map<string, Source>, { event, user, from }: AuditEvent): Source {
  const machine = from.slice(0, from.lastIndexOf(":"));
  const own = JSON.stringify([event, user, machine]);
  const key = sources.has(own) || sources.size < MAX_SOURCES ? own : "";
  const source = sources.get(key) ?? { lines: 0, last: undefined, unwritten: 0 };
  sources.set(key, source);
  return source;
}
