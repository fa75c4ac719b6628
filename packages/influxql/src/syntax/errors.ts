import { type ErrorCode, RingtideError } from "@ringtide/common";
import type { Place } from "@ringtide/sql";

const MAX_SHOWN = 40;

/** An error at a place in the statement. `withPosition` adds the line and character to its message. */
export function errorAt(
  { offset }: Pick<Place, "offset">,
  message: string,
  code: ErrorCode = "SQL_SYNTAX",
): RingtideError {
  return new RingtideError(code, message, { details: { offset } });
}

/** Returns the error's message with InfluxDB's form of the position, if the error has one in `text`. */
export function withPosition({ code: errorCode, message, details: { offset } }: RingtideError, text: string): string {
  if (typeof offset !== "number") return message;
  let line = 1;
  let char = 1;
  for (let at = 0; at < Math.min(offset, text.length); at++) {
    const code = text.charCodeAt(at);
    if (code === 0x0a || (code === 0x0d && text[at + 1] !== "\n")) {
      line++;
      char = 1;
    } else if (code < 0xdc00 || code > 0xdfff) char++;
  }
  // A refusal goes on with advice, to which the position does not belong.
  const advice = errorCode === "UNSUPPORTED" ? message.indexOf(": ") : -1;
  const end = advice < 0 ? message.length : advice;
  return `${message.slice(0, end)} at line ${line}, char ${char}${message.slice(end)}`;
}

/** Truncates input that a message repeats. */
export function shown(text: string): string {
  return text.length > MAX_SHOWN ? `${text.slice(0, MAX_SHOWN - 3).toWellFormed()}...` : text;
}
