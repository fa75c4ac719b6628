/* The plain text that people read in an e-mail or a chat. */

import { printable } from "@ringtide/common";
import type { AlertMessage } from "../../receivers.ts";

/** The limit on the lines of one message. It leaves room for the title. */
export interface SizeLimit {
  readonly max: number;
  readonly sizeOf: (line: string) => number;
}

export interface Digest {
  readonly title: string;
  readonly lines: readonly string[];
  readonly isFiring: boolean;
  /** How many of the given rules it covers. The others need another message. */
  readonly rules: number;
}

/** The alerts of one rule, and the lines of those that fit. */
interface Section {
  readonly alerts: readonly AlertMessage[];
  readonly lines: string[];
}

/** With these limits, the first line of a rule fits into the message of every service. */
const MAX_NAME_LENGTH = 70;
const MAX_PAIRS_LENGTH = 240;

/** Lists as many alerts as fit, and counts the rest. Rules take turns, so that a large one cannot hide a small one. */
export function digestOf(cluster: string, rules: readonly (readonly AlertMessage[])[], limit: SizeLimit): Digest {
  const sections: Section[] = [];
  let size = 0;
  const add = (line: string): boolean => {
    if (size + limit.sizeOf(line) > limit.max) return false;
    size += limit.sizeOf(line);
    return true;
  };
  for (const unsorted of rules) {
    const alerts = unsorted.toSorted((a, b) => Number(isFiring(b)) - Number(isFiring(a)));
    const lines = alerts.slice(0, 1).map(lineOf);
    const needed = [...lines, ...omissionLines(alerts.slice(1))].reduce((sum, line) => sum + limit.sizeOf(line), 0);
    if (sections.length > 0 && size + needed > limit.max) break;
    size += needed;
    sections.push({ alerts, lines });
  }
  const growing = new Set(sections);
  while (growing.size > 0)
    for (const section of growing) {
      const next = section.alerts[section.lines.length];
      const line = next && lineOf(next);
      if (line !== undefined && add(line)) section.lines.push(line);
      else growing.delete(section);
    }
  const all = sections.flatMap(({ alerts }) => alerts);
  const names = [...new Set(all.map(({ name }) => name))].join(", ");
  return {
    title: `${plainText(names, MAX_NAME_LENGTH)}: ${countsText(all)} (${plainText(cluster, MAX_NAME_LENGTH)})`,
    lines: sections.flatMap(({ alerts, lines }) => [...lines, ...omissionLines(alerts.slice(lines.length))]),
    isFiring: all.some(isFiring),
    rules: sections.length,
  };
}

function isFiring({ endsAtMs }: AlertMessage): boolean {
  return endsAtMs === undefined;
}

function countsText(alerts: readonly AlertMessage[]): string {
  const firing = alerts.filter(isFiring).length;
  const resolved = alerts.length - firing;
  if (resolved === 0) return `${firing} firing`;
  return firing === 0 ? `${resolved} resolved` : `${firing} firing, ${resolved} resolved`;
}

function omissionLines(omitted: readonly AlertMessage[]): readonly string[] {
  return omitted.length === 0 ? [] : [`and ${omitted.length} more (${countsText(omitted)}): see SHOW FIRING ALERTS`];
}

function lineOf(alert: AlertMessage): string {
  const { name, instance, annotations, labels, startsAtMs, endsAtMs } = alert;
  const pairs = [instance, annotations, labels].map((set) => plainText(pairsText(set), MAX_PAIRS_LENGTH));
  const time = `${new Date(endsAtMs ?? startsAtMs).toISOString().slice(0, 19).replace("T", " ")} UTC`;
  const details = [...pairs.filter((text) => text !== ""), time].join("; ");
  return `${isFiring(alert) ? "FIRING" : "RESOLVED"} ${plainText(name, MAX_NAME_LENGTH)}: ${details}`;
}

export function pairsText(pairs: Readonly<Record<string, string>>): string {
  return Object.entries(pairs)
    .map(([key, value]) => `${key} = ${value}`)
    .join(", ");
}

/** Removes the middle, because the paths of devices often differ only at their end. */
export function abbreviated(text: string, maxLength: number): string {
  const short = text.length > maxLength ? `${text.slice(0, maxLength / 2)}…${text.slice(-maxLength / 2)}` : text;
  return short.toWellFormed();
}

/**
 * Senders choose the names of devices. A zero-width space breaks up what is interpreted even in unformatted text:
 * mentions, links, the end of a code block, the date functions of Adaptive Cards, and encoded words in a subject.
 */
function plainText(text: string, maxLength: number): string {
  const special = /@|:(?=\/\/)|www(?=\.)|\.(?=[a-z]{2,24}\/)|`(?=`)|\{(?=\{)|=(?=\?)/gi;
  return abbreviated(printable(text).replaceAll(special, "$&\u200b"), maxLength);
}
