/* Formats live values as server-sent events. */

import { type Clock, Pacer, type RingtideError } from "@ringtide/common";
import type { LastEvent } from "@ringtide/tsfile";
import { jsonOf } from "@ringtide/tsfile/text";
import { errorJson, type ResultStyle, timeWriter } from "../sql-route/formats.ts";

/** Tells an EventSource how many milliseconds to wait before it reconnects. */
export const RETRY_FIELD = "retry: 1000\n";
/** Proxies close connections that are silent for long. */
const COMMENT_MS = 15_000;
const PIECE_CHARACTERS = 64 * 1024;

export function errorEvent(error: RingtideError): string {
  return `event: error\ndata: ${errorJson(error)}\n`;
}

/** Yields `first` and the following events, with comments between them, until `events` throws. */
export async function* eventStream(
  first: LastEvent,
  events: AsyncIterator<LastEvent, never>,
  style: ResultStyle,
  clock: Clock,
): AsyncGenerator<string, never> {
  yield RETRY_FIELD;
  yield* eventPieces(first, style, new Pacer(clock));
  let commentMs = clock.monotonicMs() + COMMENT_MS;
  for (;;) {
    const next = events.next();
    // Promise.race would add a callback to `next` for each comment, without limit while nothing changes.
    const waiting = { isOver: false, wake: (): void => {} };
    const end = (): void => {
      waiting.isOver = true;
      waiting.wake();
    };
    next.then(end, end);
    while (!waiting.isOver) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer = clock.setTimer(Math.max(0, commentMs - clock.monotonicMs()), resolve);
      waiting.wake = resolve;
      await promise;
      timer.cancel();
      if (waiting.isOver) break;
      yield ": keep-alive\n\n";
      commentMs = clock.monotonicMs() + COMMENT_MS;
    }
    yield* eventPieces((await next).value, style, new Pacer(clock));
  }
}

/** JSON escapes line breaks, so the data is one line, whatever the names and values contain. */
async function* eventPieces(event: LastEvent, style: ResultStyle, pacer: Pacer): AsyncGenerator<string> {
  const head = `event: ${event.kind}\ndata: `;
  if (!("rows" in event)) {
    yield `${head}${JSON.stringify(event.kind === "remove" ? event.series : event.notes)}\n\n`;
    return;
  }
  const timeOf = timeWriter(style);
  const timeJson = (time: bigint): string => (style.timeFormat === "iso" ? jsonOf(timeOf(time)) : String(timeOf(time)));
  let text = `${head}[`;
  let separator = "";
  for (const { series, time, value, type } of event.rows) {
    const valueJson = type === "TIMESTAMP" ? timeJson(BigInt(value)) : jsonOf(value);
    text += `${separator}{"series":${jsonOf(series)},"time":${timeJson(time)},"value":${valueJson},"type":"${type}"}`;
    separator = ",";
    if (text.length < PIECE_CHARACTERS) continue;
    yield text;
    text = "";
    await pacer.pace();
  }
  yield `${text}]\n\n`;
}
