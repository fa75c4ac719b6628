/* The plain text that people read in an e-mail or a chat. */

import { printable } from "@ringtide/common";
import type { AlertMessage } from "../../receivers.ts";

/** The limit on the lines of one message. It leaves room for the title. */
export interface SizeLimit {
  readonly max: number;
  readonly sizeOf: (line: string) => number;
  /** For a service in which a link takes more space than its text. */
  readonly sizeOfLink?: (link: Link) => number;
}

/** A label with a URL. Unlike the names of devices, labels come from the author of the rule. */
export interface Link {
  /** The rule and the whole label. */
  readonly text: string;
  /** The first URL in it. */
  readonly url: string;
}

export interface Digest {
  readonly title: string;
  readonly lines: readonly string[];
  /** They follow the lines, where the service lets people open them. */
  readonly links: readonly Link[];
  readonly isFiring: boolean;
  /** How many of the given rules it covers. The others need another message. */
  readonly rules: number;
}

/** The alerts of one rule, and the lines of those that fit. */
interface Section {
  readonly alerts: readonly AlertMessage[];
  readonly lines: string[];
  readonly links: readonly Link[];
}

/** With these limits, the first line of a rule fits into the message of every service. */
const MAX_NAME_LENGTH = 70;
const MAX_PAIRS_LENGTH = 240;

/** The end of a code block, and the date functions of Adaptive Cards. */
const MARKUP = /`(?=`)|\{(?=\{)/g;
/** Also mentions, links, and encoded words in a subject. */
const INTERPRETED = new RegExp(String.raw`${MARKUP.source}|@|:(?=//)|www(?=\.)|\.(?=[a-z]{2,24}/)|=(?=\?)`, "gi");

/** Lists as many alerts as fit, and counts the rest. Rules take turns, so that a large one cannot hide a small one. */
export function digestOf(cluster: string, rules: readonly (readonly AlertMessage[])[], limit: SizeLimit): Digest {
  const sections: Section[] = [];
  let size = 0;
  const reserve = (needed: number): boolean => {
    if (size + needed > limit.max) return false;
    size += needed;
    return true;
  };
  const sizeOfLink = (link: Link): number => limit.sizeOfLink?.(link) ?? limit.sizeOf(link.text);
  for (const unsorted of rules) {
    const alerts = unsorted.toSorted((a, b) => Number(isFiring(b)) - Number(isFiring(a)));
    const lines = alerts.slice(0, 1).map(lineOf);
    const needed = [...lines, ...omissionLines(alerts.slice(1))].reduce((sum, line) => sum + limit.sizeOf(line), 0);
    const links = linksOf(alerts);
    const withLinks = links.reduce((sum, link) => sum + sizeOfLink(link), needed);
    if (sections.length > 0 && size + withLinks > limit.max) break;
    size += needed;
    sections.push({ alerts, lines, links: links.filter((link) => reserve(sizeOfLink(link))) });
  }
  const growing = new Set(sections);
  while (growing.size > 0)
    for (const section of growing) {
      const next = section.alerts[section.lines.length];
      const line = next && lineOf(next);
      if (line !== undefined && reserve(limit.sizeOf(line))) section.lines.push(line);
      else growing.delete(section);
    }
  const all = sections.flatMap(({ alerts }) => alerts);
  const names = [...new Set(all.map(({ name }) => name))].join(", ");
  return {
    title: `${plainText(names, MAX_NAME_LENGTH)}: ${countsText(all)} (${plainText(cluster, MAX_NAME_LENGTH)})`,
    lines: sections.flatMap(({ alerts, lines }) => [...lines, ...omissionLines(alerts.slice(lines.length))]),
    links: sections.flatMap(({ links }) => links),
    isFiring: all.some(isFiring),
    rules: sections.length,
  };
}

/** Returns the links of one rule's alerts, which all have the same labels. */
export function linksOf([alert]: readonly AlertMessage[]): readonly Link[] {
  if (alert === undefined) return [];
  return Object.entries(alert.labels).flatMap(([name, value]) => {
    const label = printable(value).toWellFormed();
    const url = urlIn(label);
    return url === undefined ? [] : { text: `${plainText(alert.name, MAX_NAME_LENGTH)}: ${name} = ${label}`, url };
  });
}

function urlIn(text: string): string | undefined {
  const url = /https?:\/\/[^\s<>"`]+/i.exec(text)?.[0];
  return url !== undefined && URL.canParse(url) ? url : undefined;
}

/** Returns the lines and links of a digest, for a service that finds links in plain text. */
export function bodyOf({ lines, links }: Digest): string {
  return [...lines, ...links.map(({ text }) => text)].join("\n");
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
  const others = Object.fromEntries(
    Object.entries(labels).filter(([, value]) => urlIn(printable(value)) === undefined),
  );
  const pairs = [
    ...[instance, annotations].map((set) => plainText(pairsText(set), MAX_PAIRS_LENGTH)),
    abbreviated(printable(pairsText(others)).replaceAll(MARKUP, "$&\u200b"), MAX_PAIRS_LENGTH),
  ];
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

/** Senders choose the names of devices. A zero-width space breaks up what is interpreted even in unformatted text. */
function plainText(text: string, maxLength: number): string {
  return abbreviated(printable(text).replaceAll(INTERPRETED, "$&\u200b"), maxLength);
}
