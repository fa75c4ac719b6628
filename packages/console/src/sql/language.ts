/* Colors SQL by the look of its tokens. Only the node knows the grammar. */

import { HighlightStyle, StreamLanguage, type StringStream, syntaxHighlighting } from "@codemirror/language";
import type { Extension } from "@codemirror/state";
import { tags } from "@lezer/highlight";

const KEYWORDS = new Set(
  `ADD ALIAS ALIGN ALIGNED ALL ALTER ANALYZE AND ANY AS ASC ATTRIBUTES BEGIN BETWEEN BY CACHE CASE CHILD CLEAR CLUSTER
  CONTAINS CONTINUOUS COUNT CQ CREATE DATABASE DATABASES DATATYPE DELETE DELETION DELETIONS DESC DETAILS DEVICE
  DEVICES DROP ELSE ENCODING END EVERY EXPLAIN FILL FLUSH FOR FROM FULL FUNCTIONS GRANT GROUP HAVING IN INSERT INTO IS
  KEY KEYS KILL LAST LATEST LEVEL LIKE LIMIT LINEAR LIST MERGE NODES NOT OF OFFSET ON OR ORDER PASSWORD PATHS PREVIOUS
  PRIVILEGES PURGE QUERIES QUERY REGEXP RENAME RESAMPLE REVOKE ROLE SCHEMA SELECT SET SHOW SLIMIT SOFFSET STORAGE
  SYSTEM TAG TAGS TEMPLATE THEN TIME TIMESERIES TIMESTAMP TO TTL UNDO UNSET UPSERT USER VALUES VERSION WHEN WHERE WITH
  WITHOUT ALERT ALERTS FIRING LABELS NOTIFY OVER UNTIL HISTORY INSTANCE PAUSE PENDING REPLACE RESUME REASSIGN OWNED
  TOKEN TOKENS EXPIRES NEVER REFRESH REPAIR SUBSCRIPTION SUBSCRIPTIONS`.split(/\s+/),
);

/** For each opening delimiter, the text up to and including the closing one. */
const RESTS = new Map([
  ["/*", /^.*?\*\//],
  ["'", /^(?:[^'\\]|\\.)*'/],
  ['"', /^(?:[^"\\]|\\.)*"/],
]);
/** Dashes that touch a name belong to it, as in `skipInName`. */
const WORD =
  /^[\w:@#$\u00a1-\uffff]+(?:--[\w-]*)*(?:\.(?:"[^"]*"|`[^`]*`|[\w:@#$%&+*\u00a0-\uffff-]|\/(?!\*.*\*\/))*)*|^`[^`]*`/;

function token(stream: StringStream, state: { open: string }): string | null {
  if (state.open === "" && stream.match(/^(?:\/\*|['"])/)) state.open = stream.current();
  const rest = RESTS.get(state.open);
  if (rest !== undefined) {
    const style = state.open === "/*" ? "comment" : "string";
    if (stream.match(rest)) state.open = "";
    else stream.skipToEnd();
    return style;
  }
  if (stream.match(/^--.*/)) return "comment";
  if (stream.match(/^(?:\d[\w.:]*|(?:true|false|null|nan)(?![\w.]))/i)) return "number";
  if (!stream.match(WORD)) {
    stream.next();
    return null;
  }
  const word = stream.current().toUpperCase();
  if (stream.peek() === "(" && /^(?!VALUES$|IN$|BY$|FILL$|TAGS$)\w+$/.test(word)) return "macroName";
  return KEYWORDS.has(word) ? "keyword" : null;
}

export const sqlLanguage: Extension = [
  StreamLanguage.define({ startState: () => ({ open: "" }), token, languageData: { commentTokens: { line: "--" } } }),
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: tags.keyword, color: "var(--accent)", fontWeight: "600" },
      { tag: tags.macroName, color: "light-dark(#5b49c2, #b7aefc)" },
      { tag: tags.string, color: "var(--good)" },
      { tag: tags.number, color: "var(--warning)" },
      { tag: tags.comment, color: "var(--muted)", fontStyle: "italic" },
    ]),
  ),
];
