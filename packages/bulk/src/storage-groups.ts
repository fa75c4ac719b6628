import { hasCode } from "@ringtide/common";
import type { ImportSession } from "./import-session.ts";

/** Lists the storage groups. Returns undefined if the user may not list them. */
export async function storageGroupsOf(session: ImportSession): Promise<readonly string[] | undefined> {
  try {
    return (await (await session.execute("SHOW STORAGE GROUP")).toArray()).map(({ values }) => String(values[0]));
  } catch (error) {
    if (hasCode(error, "NO_PERMISSION")) return undefined;
    throw error;
  }
}
