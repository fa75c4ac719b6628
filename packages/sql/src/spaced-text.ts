import { type BoundValue, hasWildcard, isNode, RingtideError } from "@ringtide/common";
import type { Place } from "./ast/ast.ts";
import { findAmbiguousNames } from "./grammar/ambiguous-names.ts";
import { readingsOf, spacesOf } from "./grammar/name-operators.ts";
import { explain, Fault } from "./grammar/tokens.ts";
import { withoutPasswordsIn } from "./passwords.ts";
import { OWN_SYNTAX } from "./syntax.ts";

/** A statement with spaces inserted around operators. Errors are reported in the text as it was typed. */
export class SpacedText {
  readonly text: string;
  readonly #typed: string;
  readonly #spaces: readonly number[];

  /** `spaces` are ascending offsets in `typed`. */
  constructor(typed: string, spaces: readonly number[]) {
    this.text = [0, ...spaces].map((from, at) => typed.slice(from, spaces[at])).join(" ");
    this.#typed = typed;
    this.#spaces = spaces;
  }

  /** Converts ascending offsets in the typed text to offsets in `text`. */
  offsetsOf(typed: readonly number[]): readonly number[] {
    let before = 0;
    return typed.map((offset) => {
      while ((this.#spaces[before] ?? Number.POSITIVE_INFINITY) <= offset) before++;
      return offset + before;
    });
  }

  /** Moves the values of the typed text's parameters to their places in `text`. */
  moved(bound: readonly BoundValue[]): readonly BoundValue[] {
    const offsets = this.offsetsOf(bound.map(({ offset }) => offset));
    return bound.map((value, at) => ({ ...value, offset: offsets[at] as number }));
  }

  /** Converts an error of parsing `text`. */
  typedError(error: RingtideError): RingtideError {
    const { offset, length } = error.details;
    if (this.#spaces.length === 0 || typeof offset !== "number" || typeof length !== "number") return error;
    const start = this.#typedOffset(offset);
    const place = { offset: start, length: this.#typedOffset(offset + length) - start };
    const reason = error.message
      .split("\n")
      .slice(0, -2)
      .join("\n")
      .replace(/^line \d+:\d+: /, "");
    const { message, details } = refusalAt(this.#typed, place, reason);
    const { expected = [] } = error.details;
    return new RingtideError(error.code, message, { details: { ...error.details, ...details, expected } });
  }

  #typedOffset(offset: number): number {
    return offset - this.#spaces.filter((space, before) => space + before < offset).length;
  }
}

/**
 * For a program without the catalog that needs only the paths and the kind of a deletion: turns the texts that cannot be
 * measurements, such as `a*1.5`, into calculations, so that it parses.
 */
export function withNecessaryOperators(deletion: string): string {
  const isName = (path: string): boolean => isNode(path) || (path.startsWith("root.") && !hasWildcard(path));
  const names = findAmbiguousNames(deletion);
  const spaces = (names?.use === "deletion" ? names.signed : []).flatMap((name) => {
    const [reading] = name.mayBeName && isName(name.text) ? [] : readingsOf(name, isName);
    return reading === undefined ? [] : spacesOf(reading).map((at) => name.place.offset + at);
  });
  return new SpacedText(deletion, spaces).text;
}

/** Returns a SQL_SEMANTIC error that shows a position, like those of the parser. */
export function refusalAt(sql: string, place: Place, message: string): RingtideError {
  return explain(...withoutPasswordsIn(sql, new Fault("SQL_SEMANTIC", place, message), OWN_SYNTAX));
}
