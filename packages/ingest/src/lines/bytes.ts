/** The bytes that line protocol gives a meaning. */
const TAB = 0x09;
export const LF = 0x0a;
const CR = 0x0d;
export const SPACE = 0x20;
export const QUOTE = 0x22;
export const HASH = 0x23;
export const COMMA = 0x2c;
export const MINUS = 0x2d;
export const DOT = 0x2e;
export const ZERO = 0x30;
export const EQUALS = 0x3d;
export const BACKSLASH = 0x5c;

const STRICT = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const LENIENT = new TextDecoder("utf-8", { ignoreBOM: true });

/** Returns undefined unless the bytes are valid UTF-8. */
export function strictText(bytes: Uint8Array, from: number, to: number): string | undefined {
  try {
    return STRICT.decode(bytes.subarray(from, to));
  } catch {
    return undefined;
  }
}

export function textOf(bytes: Uint8Array, from: number, to: number): string {
  return LENIENT.decode(bytes.subarray(from, to));
}

export function skipBlanks(bytes: Uint8Array, from: number): number {
  let at = from;
  for (let byte = bytes[at]; byte === SPACE || byte === TAB || byte === CR || byte === 0; byte = bytes[at]) at++;
  return at;
}

/** True if a field's value may end before this position. */
export function endsValue(bytes: Uint8Array, at: number): boolean {
  const byte = bytes[at];
  return byte === COMMA || byte === SPACE || byte === LF || (byte === CR && bytes[at + 1] === LF);
}

/** Returns the position of the quote that closes a string, or -1 if there is none before `end`. */
export function closingQuote(bytes: Uint8Array, from: number, end: number): number {
  for (let at = from; at < end; at++) {
    const byte = bytes[at];
    if (byte === QUOTE) return at;
    if (byte === BACKSLASH) at++;
  }
  return -1;
}
