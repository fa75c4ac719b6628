/* Names may contain `+ - * / %`, so `flow-rate*2` has several readings. This file lists them; the catalog chooses one. */

import { hasWildcard } from "@ringtide/common";
import { OWN_SYNTAX } from "../syntax.ts";
import { patternsFor } from "./patterns.ts";

/** An unquoted name with characters that may be operators, and what the tokens around it allow. */
export interface SignedText {
  readonly text: string;
  /** The offsets in `text` of the possible operators. */
  readonly signs: readonly number[];
  /** False if the statement is valid only with an operator there, as in `a*(b + 1)`. */
  readonly mayBeName: boolean;
  /** Set if the text before the first sign is a keyword: `END*2`. */
  readonly startsWithKeyword: boolean;
  /** Set if the text after the last sign is a function or CASE: `60/count(x)`. */
  readonly endsWithKeyword: boolean;
}

export interface Reading {
  /** The offsets of the signs that are operators. */
  readonly operators: readonly number[];
  /** The operands that do not exist. */
  readonly missing: readonly string[];
  /** Lower is better. Readings of equal cost are equally plausible. */
  readonly cost: number;
}

/** An operand has at most this many signs, so that the number of lookups is linear in the length of a calculation. */
const MAX_SIGNS_IN_OPERAND = 16;

/* Each operator costs 1, so that longer names win. But `temp*2+1` is a product even if `temp*2` matches `temp2`. */
const WILDCARD_COST = 1e5;
const MISSING_COST = 1e10;

/** Matches a sign, or skips what contains none: quoted names, `--` and `**`. No operator precedes a dot, or follows one that does not end a number. */
const SIGNS = /"(?:[^"]|"")*"|`[^`]*`|-{2,}|\/\*(?!\.\D)|\*{2,}|((?<=[^.]|(?:^|[-+*/%])\d+\.)[-+*/%](?!\.(?!\d)))/g;
const CONSTANT_WORD = /^(?:time|timestamp|__endTime|true|false|nan|null)$/i;

/** Returns the offsets of the characters of a path that could be operators. */
export function signsIn(text: string, mayEndWithOperator: boolean): readonly number[] {
  const signs: number[] = [];
  for (const match of text.matchAll(SIGNS))
    if (match[1] !== undefined && (mayEndWithOperator || match.index < text.length - 1)) signs.push(match.index);
  return signs;
}

/** Converts a path as written to Ringtide's form. */
export function pathOfText(text: string): string {
  return patternsFor(OWN_SYNTAX)
    .paths.own(text)
    .replace(/^root(?=\.)/i, "root");
}

/** The text between two signs. `from` and `to` count signs from 1, with 0 for the start. */
interface Part {
  readonly from: number;
  readonly to: number;
  /** Undefined if the part needs no series: it is a constant, a keyword, or empty. */
  readonly path: string | undefined;
}

/** Yields the possible operands, in the order of their ends. The whole text is not among them. */
function* partsOf({ text, signs, mayBeName, startsWithKeyword, endsWithKeyword }: SignedText): Generator<Part> {
  const endsWithOperator = !mayBeName && signs.at(-1) === text.length - 1;
  const limits = [-1, ...signs, text.length];
  const end = limits.length - 1;
  for (let to = 1; to <= end; to++)
    for (let from = Math.max(to === end ? 1 : 0, to - 1 - MAX_SIGNS_IN_OPERAND); from < to; from++) {
      const part = text.slice((limits[from] as number) + 1, limits[to]);
      const isFactor = /[*/%]/.test(text.charAt(limits[from] as number) + text.charAt(limits[to] as number));
      const isKeyword = (from === 0 && startsWithKeyword) || (to === end && endsWithKeyword);
      if (isKeyword || part === "") {
        // Of two adjacent operators, the second is unary.
        const fits = isKeyword || to === end || "+-".includes(text.charAt(limits[to] as number));
        if (fits && to === from + 1) yield { from, to, path: undefined };
      } else if (isConstant(part, isFactor)) yield { from, to, path: undefined };
      // After a space, these characters would not begin a name.
      else if ((from === 0 || !/^[-+/%&]/.test(part)) && !(to === end && endsWithOperator))
        yield { from, to, path: pathOfText(part) };
    }
}

/** `isFactor` is true beside `*`, `/` or `%`, where `3600/12/24` is no date. */
function isConstant(part: string, isFactor: boolean): boolean {
  const { numeric } = patternsFor(OWN_SYNTAX).paths;
  numeric.lastIndex = 0;
  const match = numeric.exec(part);
  if (isFactor && match?.[1] !== undefined) return false;
  // In a calculation, the parser reads a duration as a name.
  return (match?.[0] === part && match[3] === undefined) || CONSTANT_WORD.test(part);
}

/** Returns the paths whose existence `readingsOf` may ask for. */
export function operandsOf(name: SignedText): readonly string[] {
  return Array.from(partsOf(name)).flatMap(({ path }) => path ?? []);
}

/** A reading of the text up to a sign. */
interface Prefix {
  readonly cost: number;
  readonly last?: { readonly part: Part; readonly isMissing: boolean; readonly before: Prefix };
}

/** Returns the two best readings as a calculation, the best first. Only an operand without signs may be missing. */
export function readingsOf(name: SignedText, exists: (path: string) => boolean): readonly Reading[] {
  const best: (readonly Prefix[])[] = [[{ cost: 0 }]];
  for (const part of partsOf(name)) {
    const { from, to, path } = part;
    const isMissing = path !== undefined && !exists(path);
    if (isMissing && to > from + 1) continue;
    const stars = path !== undefined && hasWildcard(path) ? path.split("*").length - 1 : 0;
    const cost = 1 + stars * WILDCARD_COST + (isMissing ? MISSING_COST : 0);
    const longer = (best[from] ?? []).map((before) => ({
      cost: before.cost + cost,
      last: { part, isMissing, before },
    }));
    best[to] = [...(best[to] ?? []), ...longer].sort((a, b) => a.cost - b.cost).slice(0, 2);
  }
  return (best[name.signs.length + 1] ?? []).map((prefix) => readingOf(prefix, name.signs));
}

function readingOf(prefix: Prefix, signs: readonly number[]): Reading {
  const operators: number[] = [];
  const missing: string[] = [];
  for (let { last } = prefix; last !== undefined; last = last.before.last) {
    if (last.part.from > 0) operators.push(signs[last.part.from - 1] as number);
    if (last.isMissing) missing.push(last.part.path as string);
  }
  return { operators: operators.reverse(), missing: missing.reverse(), cost: prefix.cost };
}

/** Returns the offsets at which spaces make the operators of a reading explicit. A unary sign stays with its operand. */
export function spacesOf({ operators }: Reading): readonly number[] {
  return operators.flatMap((at, index) => (operators[index - 1] === at - 1 ? [] : [at, at + 1]));
}
