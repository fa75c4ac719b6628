/* Spells out the calls whose short form had another meaning up to 0.6.0. It reads tokens, because the parser may refuse them. */

import type { IToken } from "chevrotain";
import { CloseRound, Comma, Decimal, lengthOf, OpenRound } from "../grammar/tokens.ts";
import type { Edit } from "./edited-text.ts";

export interface CallEdit extends Edit {
  readonly change: "countIf" | "percentile";
}

interface OpenCall {
  readonly name: string | undefined;
  /** The position of the last comma between its arguments. */
  comma?: number;
}

/** `quote` encloses parameters: statements use single quotes, and the names of columns use double quotes. */
export function explicitCalls(tokens: readonly IToken[], quote: "'" | '"'): readonly CallEdit[] {
  const edits: CallEdit[] = [];
  const open: OpenCall[] = [];
  for (const [at, { tokenType }] of tokens.entries()) {
    const previous = tokens[at - 1];
    const call = open.at(-1);
    if (tokenType === OpenRound) open.push({ name: previous?.image.toLowerCase() });
    if (call === undefined || previous === undefined) continue;
    if (tokenType === Comma) call.comma = at;
    if (tokenType !== CloseRound) continue;
    open.pop();
    const end = previous.startOffset + lengthOf(previous);
    if (call.name === "count_if" && call.comma === undefined)
      edits.push({ change: "countIf", offset: end, length: 0, text: ", 1" });
    if (call.name !== "percentile" || call.comma === undefined) continue;
    const argument = tokens.slice(call.comma + 1, at);
    const number = argument.map(({ image }) => image).join("");
    if (previous.tokenType === Decimal && Number(number) > 0 && Number(number) < 1) {
      const offset = (argument[0] as IToken).startOffset;
      const text = `${quote}percent${quote}=${quote}${number}${quote}`;
      edits.push({ change: "percentile", offset, length: end - offset, text });
    }
  }
  return edits;
}
