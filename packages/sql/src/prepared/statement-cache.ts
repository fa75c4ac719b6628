/*
 * Dashboards repeat a statement with other times and tag values. This cache keeps its syntax tree by the text without those
 * literals, for SQL and InfluxQL. A tree depends on nothing but its text and the cache's `scope`, so it never goes stale.
 */

import { type BoundValue, ByteCache } from "@ringtide/common";
import type { Place } from "../ast/ast.ts";
import { isBoundName } from "../grammar/bound-values.ts";
import { setPreparedKey } from "./prepared-keys.ts";
import { type Copier, copierOf, type OnCopy } from "./tree-copies.ts";

/** A literal whose value does not influence the rest of the tree. */
export interface Parameter {
  readonly place: Place;
  /** The part of the tree that stands for it. */
  readonly node: object;
  /** Returns the node for another literal of the same kind, or undefined if the parser must decide. */
  readonly read: (literal: string, offset: number) => object | undefined;
}

interface PreparedTree<Tree> {
  readonly tree: Tree;
  readonly parameters: readonly Parameter[];
}

/** A statement, split at the literals that may be parameters. */
export interface SplitText {
  readonly scope: string;
  /** The literals are at the odd positions. */
  readonly parts: readonly string[];
  /** The scope and the text, with a mark in place of each literal. */
  readonly outline: string;
}

interface Entry<Tree> {
  readonly tree: Tree;
  readonly copy: Copier | undefined;
  readonly parameters: readonly Parameter[];
}

const MAX_LENGTH = 8192;
const MAX_BYTES = 4 << 20;
/** The memory of a tree and its plan, for each character of the text and for the statement. */
const BYTES_PER_CHARACTER = 64;
const STATEMENT_BYTES = 4096;

const TEXT = String.raw`'[^'"\x60\\\r\n]*'`;
const DATE = String.raw`\d{4}-\d\d-\d\d(?:T\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)?)?`;
/** Matches a text, date, integer or duration that stands by itself. */
const LITERAL = new RegExp(String.raw`(?<=[\s(\[,=<>])(${TEXT}|${DATE}|\d+[a-z]{0,2})(?![^\s)\],;])`);
const SELECT = /^\s*select\s/i;
/** With comments or escapes, the content of a literal can change how other tokens are read. The marks are reserved. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are the marks
const UNUSUAL = /[\0-\x03\\]|--|&&|\/\*|[^\S\0-\x7f]/;

const NO_PARAMETERS: readonly number[] = [];

export type LiteralKind = "text" | "date" | "integer" | "duration";

const MARKS: Readonly<Record<LiteralKind, string>> = { text: "\0", date: "\x01", integer: "\x02", duration: "\x03" };

export function kindOfLiteral(literal: string): LiteralKind {
  if (literal.startsWith("'")) return "text";
  if (literal.includes("-")) return "date";
  return literal.charAt(literal.length - 1) <= "9" ? "integer" : "duration";
}

/** Returns undefined for a text that is not cached. `context` has all else that the parser depends on. */
export function splitText(context: string, text: string, bound: readonly BoundValue[] = []): SplitText | undefined {
  if (text.length > MAX_LENGTH || !SELECT.test(text) || UNUSUAL.test(text)) return undefined;
  // A bound value means the same as its literal, but a bound name or duration has fewer readings than a typed one.
  let scope = context;
  for (const value of bound) if (isBoundName(value) || value.kind === "duration") scope += ` ${value.offset}`;
  const parts = text.split(LITERAL);
  return { scope, parts, outline: keyOf(scope, parts, undefined) };
}

/** Marks the literals at these positions, or all. */
function keyOf(scope: string, parts: readonly string[], marked: readonly number[] | undefined): string {
  let key = `${scope}\n${parts[0]}`;
  for (let at = 1, next = 0; at < parts.length; at += 2) {
    const literal = parts[at] as string;
    const isMarked = marked === undefined || marked[next] === at;
    if (isMarked) next++;
    key += (isMarked ? MARKS[kindOfLiteral(literal)] : literal) + (parts[at + 1] as string);
  }
  return key;
}

export class StatementCache<Tree extends object> {
  /** For each outline, the positions of the literals that were parameters when it was last prepared. */
  readonly #positions = new ByteCache<readonly number[]>(MAX_BYTES / 4);
  /** By the text without its parameters. Other literals, such as that of LIMIT, are part of this key. */
  readonly #entries = new ByteCache<Entry<Tree>>(MAX_BYTES);
  readonly #onCopy: OnCopy | undefined;

  constructor(onCopy?: OnCopy) {
    this.#onCopy = onCopy;
  }

  /** Returns the tree that the parser would. The parts that neither have nor follow a parameter are shared. */
  get({ scope, parts, outline }: SplitText): Tree | undefined {
    const positions = this.#positions.get(outline);
    const entry = positions && this.#entries.get(keyOf(scope, parts, positions));
    if (positions === undefined || entry === undefined) return undefined;
    const nodes: object[] = [];
    const shifts = [0];
    for (let at = 0, offset = 0; nodes.length < positions.length; offset += (parts[at++] as string).length) {
      if (at !== positions[nodes.length]) continue;
      const literal = parts[at] as string;
      const { place, read } = entry.parameters[nodes.length] as Parameter;
      const node = read(literal, offset);
      if (node === undefined) return undefined;
      nodes.push(node);
      shifts.push(offset + literal.length - place.offset - place.length);
    }
    const tree = (entry.copy?.({ nodes, shifts }) ?? entry.tree) as Tree;
    setPreparedKey(tree, entry, entry.tree);
    return tree;
  }

  /** Returns false for the first statement with its outline. Many never return, and are not worth their memory. */
  isRepeated({ outline }: SplitText): boolean {
    if (this.#positions.get(outline) !== undefined) return true;
    this.#positions.put(outline, NO_PARAMETERS, 0);
    return false;
  }

  put({ scope, parts, outline }: SplitText, { tree, parameters: reported }: PreparedTree<Tree>): void {
    const byOffset = new Map(reported.map((parameter) => [parameter.place.offset, parameter]));
    const positions: number[] = [];
    const parameters: Parameter[] = [];
    let length = 0;
    for (const [at, part] of parts.entries()) {
      const parameter = at % 2 === 1 ? byOffset.get(length) : undefined;
      length += part.length;
      if (parameter?.place.length !== part.length) continue;
      positions.push(at);
      parameters.push(parameter);
    }
    const entry = { tree, parameters, copy: copierOf(tree, parameters, this.#onCopy) };
    this.#positions.put(outline, positions, 8 * positions.length);
    this.#entries.put(keyOf(scope, parts, positions), entry, STATEMENT_BYTES + BYTES_PER_CHARACTER * length);
  }
}
