import type { NodeNotice, SiteReport } from "@ringtide/client";
import { listed, printable } from "@ringtide/common";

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

/** Says how many nodes the cluster can lose. Returns no line if that is unknown. */
export function toleranceLines(tolerableFailures: number | undefined): readonly string[] {
  if (tolerableFailures === undefined) return [];
  if (tolerableFailures === 0) return ["the loss of a node can stop writes"];
  return [`writes survive the loss of ${countText(tolerableFailures, "node")}`];
}

/** The maximum number of groups that a line lists. */
const MAX_LISTED = 5;

/** Says which groups the loss of each site would stop, and which sites the cluster can lose. */
export function siteLines(sites: readonly SiteReport[] | undefined): readonly string[] {
  if (sites === undefined) return [];
  const losses = sites
    .filter(({ wouldStop }) => wouldStop.length > 0)
    .map(({ site, wouldStop }) => `losing site ${site} would stop ${listed(wouldStop, MAX_LISTED)}`);
  const spare = sites.filter(({ wouldStop }) => wouldStop.length === 0).map(({ site }) => site);
  const some = losses.length === 0 ? "any one site" : `site ${spare.join(" or ")}`;
  const verdict = spare.length === 0 ? "the loss of any site stops writes" : `writes survive the loss of ${some}`;
  return [...losses, verdict].map((line) => wrapped(line, ""));
}

const WIDTH = 80;

/** Escapes the text, and wraps it at 80 columns with a hanging indent. */
export function wrapped(text: string, indent: string): string {
  const lines: string[] = [];
  let line = indent;
  for (const word of printable(text).split(" ")) {
    const next = line.trim() === "" ? `${line}${word}` : `${line} ${word}`;
    if (next.length <= WIDTH || line.trim() === "") {
      line = next;
      continue;
    }
    lines.push(line);
    line = `${indent}  ${word}`;
  }
  return [...lines, line].join("\n");
}

export function noticeLines(notices: readonly NodeNotice[] = []): string[] {
  return notices.map(({ text }) => wrapped(text, ""));
}
