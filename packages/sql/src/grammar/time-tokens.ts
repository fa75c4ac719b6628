/* Recognizes `interval`, `today` and `date_trunc` by the tokens around them, so that they remain valid names. */

import type { IToken, TokenType } from "chevrotain";
import {
  CloseRound,
  Comma,
  DurationText,
  Equal,
  Fault,
  Identifier,
  K,
  lengthOf,
  Minus,
  OpenRound,
  Plus,
  RootPath,
  SingleQuoted,
} from "./tokens.ts";

/** The payload of a duration that was written with INTERVAL. Unlike `1d`, it cannot be the name of a series. */
export const INTERVAL: unique symbol = Symbol("interval");

/** Elsewhere, a name may precede a string: `CREATE USER interval 'password'`. */
const BEFORE_DURATION: ReadonlySet<TokenType | undefined> = new Set([
  Plus,
  Minus,
  Comma,
  OpenRound,
  Equal,
  RootPath,
  K.EVERY,
  K.FOR,
  K.RANGE,
]);

const UNITS: readonly (readonly [symbol: string, names: RegExp])[] = [
  ["y", /^(?:y|years?)$/],
  ["mo", /^(?:mo|mons?|months?)$/],
  ["w", /^(?:w|weeks?)$/],
  ["d", /^(?:d|days?)$/],
  ["h", /^(?:h|hours?)$/],
  ["m", /^(?:m|mins?|minutes?)$/],
  ["s", /^(?:s|secs?|seconds?)$/],
  ["ms", /^(?:ms|milliseconds?)$/],
  ["us", /^(?:us|microseconds?)$/],
  ["ns", /^(?:ns|nanoseconds?)$/],
];

/** Gives `today` and `date_trunc` the type of `now`, and replaces each `interval '1 day'` with `1d`, in place. */
export function markTimes(tokens: IToken[]): void {
  let kept = 0;
  for (let at = 0; at < tokens.length; at++) {
    let token = tokens[at] as IToken;
    const next = token.tokenType === Identifier ? tokens[at + 1] : undefined;
    if (next?.tokenType === OpenRound && beginsTime(token, tokens[at + 2])) token = withType(token, K.NOW);
    else if (
      next?.tokenType === SingleQuoted &&
      /^interval$/i.test(token.image) &&
      BEFORE_DURATION.has(tokens[kept - 1]?.tokenType)
    ) {
      // Standard SQL has the unit after the string: INTERVAL '1' DAY.
      const unit = /^'\d+'$/.test(next.image) ? tokens[at + 2] : undefined;
      token = intervalOf(token, next, unit);
      at += unit === undefined ? 1 : 2;
    }
    tokens[kept++] = token;
  }
  tokens.length = kept;
}

function beginsTime({ image }: IToken, argument: IToken | undefined): boolean {
  if (argument?.tokenType === CloseRound) return /^today$/i.test(image);
  return argument?.tokenType === SingleQuoted && /^date_trunc$/i.test(image);
}

function intervalOf(word: IToken, text: IToken, unit: IToken | undefined): IToken {
  const written = `${text.image.slice(1, -1)} ${unit?.image ?? ""}`.trim().toLowerCase();
  const last = unit ?? text;
  const end = last.startOffset + lengthOf(last);
  let image = "";
  let matched = 0;
  for (const [part, count, name = ""] of written.matchAll(/(\d+)\s*([a-z]+)\s*/gy)) {
    const symbol = UNITS.find(([, names]) => names.test(name))?.[0];
    if (symbol === undefined) break;
    image += `${count}${symbol}`;
    matched += part.length;
  }
  if (image !== "" && matched === written.length)
    return { ...withType(word, DurationText), image, endOffset: end - 1, payload: INTERVAL };
  throw new Fault(
    "SQL_SYNTAX",
    { offset: word.startOffset, length: end - word.startOffset },
    "an interval consists of unsigned whole numbers with units, as in interval '1 day' or interval '1 hour 30 minutes'",
  );
}

function withType(token: IToken, tokenType: TokenType): IToken {
  return { ...token, tokenType, tokenTypeIdx: tokenType.tokenTypeIdx ?? 0 };
}
