/* Hides the values of a statement's parameters from the scanner, so that they cannot influence where any token ends. */

import type { BoundValue, SqlValueKind } from "@ringtide/common";
import type { IToken, TokenType } from "chevrotain";
import {
  Bytes,
  DateTime,
  Decimal,
  DurationText,
  Fault,
  Integer,
  K,
  lengthOf,
  SingleQuoted,
  symbolOf,
} from "./tokens.ts";

/** The part of a value that is one token. */
interface ValueToken {
  readonly type: TokenType;
  readonly image: string;
}

const TYPES: Readonly<Partial<Record<SqlValueKind, TokenType>>> = {
  null: K.NULL,
  integer: Integer,
  float: Decimal,
  string: SingleQuoted,
  blob: Bytes,
  time: DateTime,
  duration: DurationText,
};

export function isBoundName({ kind }: BoundValue): boolean {
  return kind === "identifier" || kind === "path";
}

export class BoundValues {
  /** The statement with a plain word in place of each name, and characters that no token has in place of other values. */
  readonly masked: string;
  readonly #values: readonly BoundValue[];
  readonly #tokens = new Map<number, ValueToken>();
  readonly #names = new Set<number>();

  constructor(sql: string, values: readonly BoundValue[]) {
    let masked = "";
    for (const value of values) {
      const { kind, offset, length } = value;
      masked += sql.slice(masked.length, offset) + (isBoundName(value) ? "_" : "?").repeat(length);
      if (isBoundName(value)) this.#names.add(offset);
      else this.#addTokens(kind, sql.slice(offset, offset + length), offset);
    }
    this.masked = masked + sql.slice(masked.length);
    this.#values = values;
  }

  #addTokens(kind: SqlValueKind, text: string, offset: number): void {
    const sign = symbolOf(text.charAt(0));
    if (sign !== undefined) this.#tokens.set(offset, { type: sign, image: text.charAt(0) });
    const image = sign === undefined ? text : text.slice(1);
    const type = image === "NaN" ? K.NAN : (TYPES[kind] ?? (image === "true" ? K.TRUE : K.FALSE));
    this.#tokens.set(offset + text.length - image.length, { type, image });
  }

  tokenAt(offset: number): ValueToken | undefined {
    return this.#tokens.get(offset);
  }

  hasNameAt(offset: number): boolean {
    return this.#names.has(offset);
  }

  /** Throws if a value is in no token, because the scanner has read its placeholder as part of a comment. */
  requireAllIn(tokens: readonly IToken[]): void {
    let at = 0;
    for (const value of this.#values) {
      let token = tokens[at];
      while (token !== undefined && token.startOffset + lengthOf(token) <= value.offset) token = tokens[++at];
      if (token !== undefined && token.startOffset <= value.offset) continue;
      const place = { offset: value.offset, length: value.length };
      throw new Fault("SQL_SYNTAX", place, "this parameter is inside a comment: put a space before the comment");
    }
  }
}
