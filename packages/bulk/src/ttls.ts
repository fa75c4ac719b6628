import { expiredRowsText, FOREVER_MS, type Ttl } from "@ringtide/common";
import type { ImportSession } from "./import-session.ts";

/** The final notice of a tool that wrote rows older than their TTL. */
export function expiredRowsNote(rows: number): string {
  return `${expiredRowsText(rows)}. SHOW ALL TTL lists the TTLs; to keep such rows, set a longer TTL and write them again`;
}

/** Lists the cluster's TTLs that the user may see. */
export async function ttlsOf(session: ImportSession): Promise<readonly Ttl[]> {
  const rows = await (await session.execute("SHOW ALL TTL")).toArray();
  return rows.map(({ values: [path, ttlMs] }) => ({ path: String(path), ttlMs: Number(ttlMs ?? FOREVER_MS) }));
}
