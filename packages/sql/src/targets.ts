import { type BrokenRule, isNode, nameOfNode, QUOTED_CHAR, quotedNode, RingtideError } from "@ringtide/common";
import type { Into } from "./ast.ts";

/** In a target: the same as the source has here. In a device, also all that follows. */
export const SAME = "::";

const LEVEL = /\$\{(\d+)\}/g;
const NODES = new RegExp(`"${QUOTED_CHAR}+"|[^."]+`, "gu");

/** The nodes of a path that may have placeholders or wildcards. */
export function nodesOfTarget(path: string): readonly string[] {
  return path.match(NODES) ?? [];
}

/** The numbers of the `${n}` in a node. */
export function levelsIn(node: string): readonly number[] {
  return Array.from(node.matchAll(LEVEL), ([, level]) => Number(level));
}

export function hasPlaceholder(node: string): boolean {
  return node === SAME || levelsIn(node).length > 0;
}

/** The targets that are the same whatever the query finds. */
export function fixedTargets(into: Into): readonly string[] {
  const all =
    into.form === "series"
      ? into.series
      : into.devices.flatMap(({ device, measurements }) => measurements.map((name) => [...device, name]));
  return all.filter((nodes) => !nodes.some(hasPlaceholder)).map((nodes) => nodes.join("."));
}

/** The nodes of a target for the nodes of a source. */
export function filledNodes(target: readonly string[], source: readonly string[]): readonly string[] {
  return target.flatMap((node, at) => (node === SAME ? source.slice(at) : filledNode(node, source)));
}

/** Puts the names of the source's levels in place of each `${n}`. SQL_SEMANTIC when it has no such level. */
export function filledNode(node: string, source: readonly string[]): string {
  const [first] = levelsIn(node);
  if (first === undefined) return node;
  const nodeAt = (level: number) => {
    const found = level > 0 ? source[level] : undefined;
    if (found !== undefined && found !== "*") return found;
    throw new RingtideError("SQL_SEMANTIC", `\${${level}} names no level of ${source.join(".")}`, {
      details: { rule: "placeholderBeyondSource" } satisfies BrokenRule,
    });
  };
  if (node === `\${${first}}`) return nodeAt(first);
  const name = nameOfNode(node).replaceAll(LEVEL, (_, level: string) => nameOfNode(nodeAt(Number(level))));
  return isNode(name) && !name.startsWith('"') ? name : quotedNode(name);
}
