const ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/**
 * Escapes characters that control a terminal, break a line or reorder the following text. The escapes are valid in
 * JSON. All text that users stored or typed passes through this before it is displayed.
 */
export function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu, (char) => {
    return ESCAPES[char] ?? `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}

/** Applies `printable` to each line, for multi-line text of ours that may contain user text. */
export function printableLines(text: string): string {
  return text.split("\n").map(printable).join("\n");
}

/** Matches the end of an SQL error: a line of the statement, and a line of carets that points at the mistake. */
const POINTED = /\n[^\n]*\n *\^+$/;

/** Escapes an error message for display. Only SQL errors span lines; any other line break comes from quoted text. */
export function printableMessage(message: string): string {
  const at = POINTED.exec(message)?.index ?? message.length;
  return printable(message.slice(0, at)) + printableLines(message.slice(at));
}
