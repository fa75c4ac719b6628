/** Formats a count with its noun: `1 group`, `2 groups`. */
export function countText(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? "" : "s"}`;
}

export function nodesText(nodes: readonly number[]): string {
  return nodes.length === 0 ? "none" : nodes.join(", ");
}

export function leaderText(leader: number): string {
  return leader === 0 ? "none" : String(leader);
}
