/* Names that both engines accept and tell apart. DuckDB ignores case, and PostgreSQL truncates long names. */

import { hash } from "node:crypto";

export const DATABASE = "ringtide";
/** Matches the names of PostgreSQL's own schemas and tables. */
export const CATALOG_NAME = /^(pg_|information_schema$)/i;
/** PostgreSQL's limits. */
export const MAX_COLUMNS = 1600;
const MAX_NAME_BYTES = 63;

/**
 * Adds a suffix to each name that is invalid, reserved, or equal to another when case is ignored. None of the colliding
 * names stays as it is, because a query for `Flow` would otherwise read `flow` as soon as somebody writes that.
 */
export function distinctNames(names: readonly string[], reserved: readonly string[] = []): string[] {
  const alike = Map.groupBy([...reserved, ...names], (name) => name.toLowerCase());
  return names.map((name) => {
    if (isValidName(name) && alike.get(name.toLowerCase())?.length === 1) return name;
    let renamed = withSuffix(name);
    while (alike.has(renamed.toLowerCase())) renamed = withSuffix(renamed);
    alike.set(renamed.toLowerCase(), []);
    return renamed;
  });
}

export function isValidName(name: string): boolean {
  return name !== "" && !name.includes("\0") && Buffer.byteLength(name) <= MAX_NAME_BYTES;
}

/** Users save these names in their queries, so the suffix must never change. */
function withSuffix(name: string): string {
  const suffix = `_${hash("sha256", name).slice(0, 6)}`;
  const { read } = new TextEncoder().encodeInto(name, new Uint8Array(MAX_NAME_BYTES - suffix.length));
  return name.slice(0, read).replaceAll("\0", "_") + suffix;
}
