import type { Access } from "@ringtide/cluster";
import { counted } from "@ringtide/common";
import type { Problem, Remark } from "@ringtide/proto";
import type { Evidence, ExpiringToken } from "./facts.ts";

const DAY_MS = 86_400_000;
const WARNING_MS = 30 * DAY_MS;
/** A short-lived token is only a note until this share of its lifetime is left, so that a new one is no problem. */
const OVERDUE_SHARE = 1 / 4;
const MAX_NAMED = 5;
const ROTATE =
  "create a new token with CREATE TOKEN, give it to the application, then run DROP TOKEN for the old one (docs/users.md)";

export function expiringTokensOf({ tokens }: Access): readonly ExpiringToken[] {
  return tokens.all.flatMap(({ user, name, createdMs, expiresMs }) =>
    expiresMs === undefined ? [] : [{ user, name, createdMs, expiresMs }],
  );
}

export function tokenProblems(evidence: Evidence): readonly Problem[] {
  const overdue = expiring(evidence).filter((token) => isOverdue(token, evidence));
  if (overdue.length === 0) return [];
  return [{ problem: "token-expiring", text: expiringText(overdue), advice: ROTATE, commands: ["SHOW TOKENS"] }];
}

export function tokenRemarks(evidence: Evidence): readonly Remark[] {
  const { expiringTokens = [], nowMs } = evidence;
  const early = expiring(evidence).filter((token) => !isOverdue(token, evidence));
  const expired = expiringTokens.filter(({ expiresMs }) => expiresMs <= nowMs);
  const remarks: Remark[] = [];
  if (early.length > 0) remarks.push({ remark: "token-expiring", text: expiringText(early), advice: ROTATE });
  if (expired.length > 0)
    remarks.push({
      remark: "token-expired",
      text: `${counted(expired.length, "token")} expired: ${listOf(expired)}`,
      advice: "give a new token to each application that still uses one of them, and remove them with DROP TOKEN",
    });
  return remarks;
}

function expiring({ expiringTokens = [], nowMs }: Evidence): readonly ExpiringToken[] {
  return expiringTokens.filter(({ expiresMs }) => expiresMs > nowMs && expiresMs - nowMs <= WARNING_MS);
}

function isOverdue({ createdMs, expiresMs }: ExpiringToken, { nowMs }: Evidence): boolean {
  return expiresMs - nowMs <= (expiresMs - createdMs) * OVERDUE_SHARE;
}

function expiringText(tokens: readonly ExpiringToken[]): string {
  return `${counted(tokens.length, "token")} will expire soon: ${listOf(tokens)}`;
}

function listOf(tokens: readonly ExpiringToken[]): string {
  const named = tokens
    .toSorted((a, b) => a.expiresMs - b.expiresMs)
    .slice(0, MAX_NAMED)
    .map(({ name, user, expiresMs }) => {
      const date = new Date(expiresMs).toISOString().slice(0, 16).replace("T", " ");
      return `${name} of user ${user} on ${date} UTC`;
    });
  return named.join(", ") + (tokens.length > MAX_NAMED ? `, and ${tokens.length - MAX_NAMED} more` : "");
}
