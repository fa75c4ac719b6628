import type { Session } from "@ringtide/client";
import { expiredRowsText, FOREVER_MS, type Ttl } from "@ringtide/common";

/** What a tool says at its end when it has written rows that were older than their TTL. */
export function expiredRowsNote(rows: number): string {
  return `${expiredRowsText(rows)}. SHOW ALL TTL lists the TTLs; to keep such rows, set a longer TTL and write them again`;
}

/** The times to live of a cluster, as far as the user may see them. */
export async function ttlsOf(session: Session): Promise<readonly Ttl[]> {
  const rows = await (await session.execute("SHOW ALL TTL")).toArray();
  return rows.map(({ values: [path, ttlMs] }) => ({ path: String(path), ttlMs: Number(ttlMs ?? FOREVER_MS) }));
}
