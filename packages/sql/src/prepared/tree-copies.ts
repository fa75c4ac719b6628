/* Copies a syntax tree with other nodes for its parameters, and moves the places that follow them. */

import type { Place } from "../ast/ast.ts";

interface Replacements {
  /** For each parameter, in the order of the text. */
  readonly nodes: readonly object[];
  /** Entry n says how far the text behind the first n parameters has moved. */
  readonly shifts: readonly number[];
}

export type Copier = (replacements: Replacements) => object;

/** Called for each copied object, for a parser that keeps facts outside the tree. */
export type OnCopy = (original: object, copy: object) => void;

interface Replaced {
  readonly place: Place;
  readonly node: object;
}

/** Returns undefined if this part of a tree is the same for all values of the parameters. */
export function copierOf(part: unknown, parameters: readonly Replaced[], onCopy?: OnCopy): Copier | undefined {
  if (typeof part !== "object" || part === null) return undefined;
  const copy = plainCopierOf(part, parameters, onCopy);
  if (copy === undefined || onCopy === undefined) return copy;
  return (replacements) => {
    const copied = copy(replacements);
    onCopy(part, copied);
    return copied;
  };
}

function plainCopierOf(part: object, parameters: readonly Replaced[], onCopy: OnCopy | undefined): Copier | undefined {
  const parameter = parameters.findIndex(({ node }) => node === part);
  if (parameter >= 0) return ({ nodes }) => nodes[parameter] as object;
  if (isPlace(part)) return placeCopierOf(part, parameters);
  const changed = Object.entries(part).flatMap(([key, child]) => {
    const copy = copierOf(child, parameters, onCopy);
    return copy === undefined ? [] : { key: Array.isArray(part) ? Number(key) : key, copy };
  });
  if (changed.length === 0) return undefined;
  return (replacements) => {
    const copied = (Array.isArray(part) ? part.slice() : { ...part }) as Record<string, unknown>;
    for (const { key, copy } of changed) copied[key] = copy(replacements);
    return copied;
  };
}

function isPlace(part: object): part is Place {
  return "offset" in part && "length" in part;
}

function placeCopierOf({ offset, length }: Place, parameters: readonly Replaced[]): Copier | undefined {
  const countBefore = (end: number): number =>
    parameters.filter(({ place }) => place.offset + place.length <= end).length;
  const beforeStart = countBefore(offset);
  const beforeEnd = countBefore(offset + length);
  if (beforeEnd === 0) return undefined;
  return ({ shifts }) => {
    const moved = shifts[beforeStart] as number;
    return { offset: offset + moved, length: length + (shifts[beforeEnd] as number) - moved };
  };
}
