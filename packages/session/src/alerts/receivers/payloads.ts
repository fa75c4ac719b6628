/* The request bodies for webhooks and for Alertmanager. */

import { printable, utf8Bytes } from "@ringtide/common";
import type { AlertMessage } from "../../receivers.ts";
import { abbreviated, linksOf, pairsText } from "./digest.ts";

type Labels = Readonly<Record<string, string>>;

/** Alertmanager resolves an alert that is not repeated for this long. It must outlast a failover. */
export const VALID_MS = 15 * 60_000;
/** The `endsAt` of a firing alert in Alertmanager's webhook format. */
const NO_END = "0001-01-01T00:00:00Z";
/** Chat services truncate or split messages from about 4,000 characters on, possibly inside a code span. */
const MAX_TEXT_LENGTH = 3500;
const MAX_SPAN_LENGTH = 200;
const MAX_LINKS_LENGTH = 1500;

export function alertmanagerBody(cluster: string, alerts: readonly AlertMessage[], nowMs: number): string {
  return JSON.stringify(
    alerts.map((alert) => ({
      ...commonFields(cluster, alert),
      // Alertmanager rejects an alert that ends before it starts.
      endsAt: new Date(Math.max(alert.startsAtMs, alert.endsAtMs ?? nowMs + VALID_MS)).toISOString(),
    })),
  );
}

export function webhookBody(
  cluster: string,
  messages: readonly AlertMessage[],
  receiver: string,
  card?: object,
): string {
  const alerts = messages.map((alert) => {
    const fields = commonFields(cluster, alert);
    return {
      status: statusOf(alert),
      ...fields,
      endsAt: alert.endsAtMs === undefined ? NO_END : new Date(alert.endsAtMs).toISOString(),
      generatorURL: "",
      fingerprint: fingerprintOf(fields.labels),
    };
  });
  const commonLabels = intersection(alerts.map(({ labels }) => labels));
  const groupLabels = { alertname: commonLabels["alertname"], cluster };
  return JSON.stringify({
    version: "4",
    receiver,
    status: alerts.some(({ status }) => status === "firing") ? "firing" : "resolved",
    text: textOf(messages),
    alerts,
    truncatedAlerts: 0,
    groupKey: JSON.stringify(groupLabels),
    groupLabels,
    commonLabels,
    commonAnnotations: intersection(alerts.map(({ annotations }) => annotations)),
    externalURL: "",
    ...card,
  });
}

function statusOf({ endsAtMs }: AlertMessage): "firing" | "resolved" {
  return endsAtMs === undefined ? "firing" : "resolved";
}

function commonFields(
  cluster: string,
  alert: AlertMessage,
): { readonly labels: Labels; readonly annotations: Labels; readonly startsAt: string } {
  return {
    labels: mergeLabels([{ alertname: alert.name, cluster }, alert.labels, alert.instance]),
    annotations: annotationsOf(alert),
    startsAt: new Date(alert.startsAtMs).toISOString(),
  };
}

/** As in Prometheus, a name that is already taken gets the prefix `exported_`, and an empty label is no label. */
function mergeLabels(sets: readonly Labels[]): Labels {
  const merged = new Map<string, string>();
  for (const [key, value] of sets.flatMap((set) => Object.entries(set))) {
    let name = labelName(key);
    while (merged.has(name)) name = `exported_${name}`;
    merged.set(name, value);
  }
  return Object.fromEntries([...merged].filter(([, value]) => value !== ""));
}

/** Escapes a name that Alertmanager would reject. Different names stay different, because labels identify an alert. */
function labelName(key: string): string {
  if (/^(?!U__)[a-zA-Z_]\w*$/.test(key)) return key;
  const escaped = (char: string) => (char === "_" ? "__" : `_${char.codePointAt(0)?.toString(16)}_`);
  return `U__${key.replaceAll(/[^a-zA-Z0-9]/gu, escaped)}`;
}

/** Gives annotations names that are easy to use in templates. `summary` has the original ones. */
function annotationsOf({ name, instance, annotations }: AlertMessage): Labels {
  const summary = [name, pairsText(instance), pairsText(annotations)].filter((part) => part !== "").join(": ");
  const named = new Map([["summary", summary]]);
  for (const [key, value] of Object.entries(annotations)) {
    const stem = (key.match(/\w+/g)?.join("_") ?? "value").replace(/^\d/, "_$&");
    let free = stem;
    for (let count = 2; named.has(free); count++) free = `${stem}_${count}`;
    named.set(free, value);
  }
  return Object.fromEntries(named);
}

function intersection([first = {}, ...others]: readonly Labels[]): Labels {
  return Object.fromEntries(Object.entries(first).filter(([key, value]) => others.every((set) => set[key] === value)));
}

/** The fingerprint that Alertmanager gives the same labels: 64-bit FNV-1a of their sorted names and values. */
function fingerprintOf(labels: Labels): string {
  let high = 0xcbf29ce4;
  let low = 0x84222325;
  const add = (byte: number) => {
    // Multiplies by the prime 2^40 + 435 in two halves, to avoid a BigInt per byte.
    const mixed = (low ^ byte) >>> 0;
    high = (high * 435 + Math.floor((mixed * 435) / 2 ** 32) + (mixed << 8)) >>> 0;
    low = (mixed * 435) >>> 0;
  };
  for (const name of Object.keys(labels).sort())
    for (const text of [name, labels[name] ?? ""]) {
      for (const byte of utf8Bytes(text)) add(byte);
      add(0xff);
    }
  return [high, low].map((half) => half.toString(16).padStart(8, "0")).join("");
}

/** The message that Slack or Mattermost displays, with one line per alert and per link. */
function textOf(alerts: readonly AlertMessage[]): string {
  let links = "";
  // The rest of a label could be markup.
  for (const { url } of linksOf(alerts)) if (links.length + url.length < MAX_LINKS_LENGTH) links += `\n${url}`;
  return linesOf(alerts, MAX_TEXT_LENGTH - links.length) + links;
}

function linesOf(alerts: readonly AlertMessage[], maxLength: number): string {
  let text = "";
  for (const [index, alert] of alerts.entries()) {
    const parts = [alert.name, pairsText(alert.instance), pairsText(alert.annotations)].filter((part) => part !== "");
    const line = `${statusOf(alert).toUpperCase()} ${parts.map(codeSpan).join(" ")}\n`;
    if (text.length + line.length > maxLength) {
      const firing = alerts.slice(index).filter((other) => statusOf(other) === "firing").length;
      return `${text}and ${alerts.length - index} more, ${firing} of them firing`;
    }
    text += line;
  }
  return text.trimEnd();
}

/**
 * Senders choose the names of devices, so these must not format a message or notify a channel. A code span disables
 * Markdown, but not Slack's `<…>`. A zero-width space breaks up mentions and links.
 */
function codeSpan(text: string): string {
  const escaped = abbreviated(printable(text), MAX_SPAN_LENGTH)
    .replaceAll("`", "'")
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll(/@|:(?=\/\/)/g, "$&\u200b");
  return `\`${escaped}\``;
}
