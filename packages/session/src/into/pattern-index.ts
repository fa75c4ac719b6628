import { isWildcard, PathPattern } from "@ringtide/common";
import type { Pattern } from "./paths.ts";

interface Branch<Value> {
  readonly names: Map<string, Branch<Value>>;
  readonly wildcards: Map<string, Branch<Value>>;
  readonly values: Set<Value>;
  /** True if the branch was reached through `MORE`, so that it matches further nodes. */
  readonly repeats: boolean;
}

/** Matches zero or more nodes. */
const MORE = "**";

/** Finds the patterns that can match the same series as another pattern. */
export class PatternIndex<Value> {
  readonly #root: Branch<Value> = newBranch(false);

  add(pattern: Pattern, value: Value): void {
    let branch = this.#root;
    for (const node of spelled(pattern)) {
      const children = isWildcard(node) ? branch.wildcards : branch.names;
      branch = children.get(node) ?? newBranch(node === MORE);
      children.set(node, branch);
    }
    branch.values.add(value);
  }

  overlapping(patterns: readonly Pattern[]): ReadonlySet<Value> {
    const found = new Set<Value>();
    for (const pattern of patterns) {
      let branches: ReadonlySet<Branch<Value>> = new Set([this.#root]);
      for (const node of spelled(pattern)) branches = node === MORE ? allBelow(branches) : next(branches, node);
      for (const { values } of branches) for (const value of values) found.add(value);
    }
    return found;
  }
}

function newBranch<Value>(repeats: boolean): Branch<Value> {
  return { names: new Map(), wildcards: new Map(), values: new Set(), repeats };
}

function spelled(pattern: Pattern): Pattern {
  return pattern.flatMap((node) => (node === "**" ? ["*", MORE] : [node]));
}

function allBelow<Value>(branches: ReadonlySet<Branch<Value>>): ReadonlySet<Branch<Value>> {
  const all = new Set(branches);
  for (const { names, wildcards } of all)
    for (const child of [...names.values(), ...wildcards.values()]) all.add(child);
  return all;
}

/** Returns the branches that are reached by consuming one more node. */
function next<Value>(branches: ReadonlySet<Branch<Value>>, node: string): ReadonlySet<Branch<Value>> {
  const reached = new Set<Branch<Value>>();
  const reach = (branch: Branch<Value> | undefined) => {
    if (branch === undefined) return;
    reached.add(branch);
    reach(branch.wildcards.get(MORE));
  };
  for (const branch of branches) {
    if (branch.repeats) reach(branch);
    if (!isWildcard(node)) reach(branch.names.get(node));
    else for (const [name, child] of branch.names) if (mayMatch(node, name)) reach(child);
    for (const [wildcard, child] of branch.wildcards) if (wildcard !== MORE && mayMatch(wildcard, node)) reach(child);
  }
  return reached;
}

/** True if a wildcard such as `d*` and another node can match the same name. */
export function mayMatch(wildcard: string, node: string): boolean {
  if (wildcard === "*") return true;
  if (!isWildcard(node)) return new PathPattern(`root.${wildcard}`).matchesNode(1, node);
  const [a, b] = [wildcard.split("*"), node.split("*")];
  const [headA = "", headB = "", tailA = "", tailB = ""] = [a[0], b[0], a.at(-1), b.at(-1)];
  return (headA.startsWith(headB) || headB.startsWith(headA)) && (tailA.endsWith(tailB) || tailB.endsWith(tailA));
}
