import { type BrokenRule, isNode, nameOfNode, QUOTED_CHAR, quotedNode, RingtideError } from "@ringtide/common";
import type { Into } from "./ast.ts";

/** The placeholder for the source's node at this position. In a device path, it also covers all following nodes. */
export const SAME = "::";

const LEVEL = /\$\{(\d+)\}/g;
const NODES = new RegExp(`"${QUOTED_CHAR}+"|[^."]+`, "gu");

/** Splits a path that may contain placeholders or wildcards into nodes. */
export function nodesOfTarget(path: string): readonly string[] {
  return path.match(NODES) ?? [];
}

/** Returns the n of each `${n}` in a node. */
export function levelsIn(node: string): readonly number[] {
  if (!node.includes("$")) return [];
  return Array.from(node.matchAll(LEVEL), ([, level]) => Number(level));
}

export function hasPlaceholder(node: string): boolean {
  return node === SAME || levelsIn(node).length > 0;
}

/** Returns the targets without placeholders, which do not depend on the source series. */
export function fixedTargets(into: Into): readonly string[] {
  const all =
    into.form === "series"
      ? into.series
      : into.devices.flatMap(({ device, measurements }) => measurements.map((name) => [...device, name]));
  return all.filter((nodes) => !nodes.some(hasPlaceholder)).map((nodes) => nodes.join("."));
}

/** Fills in the placeholders of a target from a source path. */
export function filledNodes(target: readonly string[], source: readonly string[]): readonly string[] {
  return target.flatMap((node, at) => (node === SAME ? source.slice(at) : filledNode(node, source)));
}

/** Replaces each `${n}` with the source's node at level n. Throws SQL_SEMANTIC if it has no such level. */
export function filledNode(node: string, source: readonly string[]): string {
  const [first] = levelsIn(node);
  if (first === undefined) return node;
  const nodeAt = (level: number) => {
    const found = level > 0 ? source[level] : undefined;
    if (found !== undefined && found !== "*") return found;
    throw new RingtideError("SQL_SEMANTIC", `\${${level}} is not a level of ${source.join(".")}`, {
      details: { rule: "placeholderBeyondSource" } satisfies BrokenRule,
    });
  };
  if (node === `\${${first}}`) return nodeAt(first);
  const name = nameOfNode(node).replaceAll(LEVEL, (_, level: string) => nameOfNode(nodeAt(Number(level))));
  return isNode(name) && !name.startsWith('"') ? name : quotedNode(name);
}
