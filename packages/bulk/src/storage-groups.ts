import type { Session } from "@ringtide/client";
import { hasCode } from "@ringtide/common";

/** Lists the storage groups, or none if the user may not list them. */
export async function storageGroupsOf(session: Session): Promise<readonly string[]> {
  try {
    return (await (await session.execute("SHOW STORAGE GROUP")).toArray()).map(({ values }) => String(values[0]));
  } catch (error) {
    if (hasCode(error, "NO_PERMISSION")) return [];
    throw error;
  }
}
