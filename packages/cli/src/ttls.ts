import type { Session } from "@ringtide/client";
import { FOREVER_MS, type Ttl } from "@ringtide/common";

/** The times to live of a cluster, as far as the user may see them. */
export async function ttlsOf(session: Session): Promise<readonly Ttl[]> {
  const rows = await (await session.execute("SHOW ALL TTL")).toArray();
  return rows.map(({ values: [path, ttlMs] }) => ({ path: String(path), ttlMs: Number(ttlMs ?? FOREVER_MS) }));
}
