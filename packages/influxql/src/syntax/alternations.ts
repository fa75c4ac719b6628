/* Splits a regular expression: `x(a|b)y` matches a text if `x(a)y` or `x(b)y` does, unless the group is repeated. */

import type { Parsing } from "./tokens.ts";

/** A pattern of this length without repetitions is within both limits of REGEXP, on characters and on instructions. */
export const SAFE_LENGTH = 900;
/** If less than this is left for a list, the text around it probably has another one. */
const MIN_ROOM = 100;
/** RE2's limit. */
const MAX_DEPTH = 1000;

const TOKEN = new RegExp(
  [
    String.raw`\\Q.*?(?:\\E|$)|\\.`,
    String.raw`\[\^?\]?(?:\[:\^?[a-z]{1,8}:\]|\\.|[^\]\\]){0,1000}\]?`,
    String.raw`(?<flags>\(\?[imsU-]{1,9}\))`,
    String.raw`(?<open>\((?:\?[imsU-]{0,9}:|\?P?<\w+>)?)`,
    // A repetition skips flags and empty quotations.
    String.raw`(?<close>\)(?=(?<repeat>\??(?:\(\?[imsU-]{0,9}\)|\\Q\\E){0,200}[*+{])?))`,
    String.raw`\|`,
  ].join("|"),
  "gs",
);

interface Alternation {
  /** The position before the first alternative, and the position after each one. */
  readonly borders: readonly number[];
  /** The characters apart from the longest alternative, which is what splitting can save. */
  readonly saving: number;
}

/** A group that is being scanned, or the whole pattern. */
interface Group {
  readonly borders: number[];
  /** Flags such as `(?i)` also apply to the later alternatives, which must therefore stay together. */
  hasFlags: boolean;
  inner: Alternation | undefined;
}

/** Returns at least two shorter patterns that together match the same texts, or undefined if there are none. */
export function* splitPattern(source: string): Parsing<Iterable<string> | undefined> {
  const open: Group[] = [{ borders: [-1], hasFlags: false, inner: undefined }];
  let steps = 0;
  for (const { 0: token, index, groups = {} } of source.matchAll(TOKEN)) {
    if (++steps % 1024 === 0) yield;
    const group = open.at(-1) as Group;
    const last = index + token.length - 1;
    if (token === "|" && !group.hasFlags) group.borders.push(index);
    else if (groups["flags"] !== undefined) {
      // Flags before the first alternative are repeated in each part.
      if (group.borders[0] === index - 1) group.borders[0] = last;
      else group.hasFlags = true;
    } else if (groups["open"] !== undefined) {
      if (open.push({ borders: [last], hasFlags: false, inner: undefined }) > MAX_DEPTH) return undefined;
    } else if (groups["close"] !== undefined) {
      open.pop();
      const outer = open.at(-1);
      if (outer === undefined) return undefined;
      if (groups["repeat"] === undefined) outer.inner = better(outer.inner, bestIn(group, index));
    }
  }
  const best = open.length === 1 ? bestIn(open[0] as Group, source.length) : undefined;
  return best && partsOf(source, best);
}

function bestIn({ borders: before, inner }: Group, end: number): Alternation | undefined {
  if (before.length === 1) return inner;
  const borders = [...before, end];
  const longest = before.reduce((most, border, i) => Math.max(most, (borders[i + 1] as number) - border), 0);
  return better(inner, { borders, saving: end - (borders[0] as number) - longest });
}

function better(a: Alternation | undefined, b: Alternation | undefined): Alternation | undefined {
  return (a?.saving ?? 0) > (b?.saving ?? 0) ? a : b;
}

function* partsOf(source: string, { borders }: Alternation): Generator<string> {
  let start = (borders[0] as number) + 1;
  const before = source.slice(0, start);
  const after = source.slice(borders.at(-1));
  const around = before.length + after.length;
  const free = SAFE_LENGTH - around;
  const room = Math.min(free < MIN_ROOM ? SAFE_LENGTH / 2 : free, (source.length - around) / 2);
  for (let i = 1; i < borders.length; i++) {
    const next = borders[i + 1];
    if (next !== undefined && next - start <= room) continue;
    yield before + source.slice(start, borders[i]) + after;
    start = (borders[i] as number) + 1;
  }
}
