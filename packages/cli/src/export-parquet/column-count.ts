import { type Session, sql } from "@ringtide/client";
import { hasCode, isPrefixPath, PathPattern, splitPath } from "@ringtide/common";
import { MAX_COLUMNS } from "@ringtide/export";

/** Returns true if the series of a storage group that match `path` need more columns than one table can have. */
export async function exceedsOneTable(session: Session, storageGroup: string, path: string): Promise<boolean> {
  const pattern = new PathPattern(path);
  const prefix = pattern.exactPrefix.join(".");
  const scope = isPrefixPath(storageGroup, prefix) ? prefix : storageGroup;
  const columns = new Set<string>();
  try {
    const result = await session.execute(sql`SHOW TIMESERIES ${sql.path(scope)}`);
    const typeAt = result.columns.findIndex(({ name }) => name === "dataType");
    for await (const { values } of result) {
      const nodes = splitPath(String(values[0]));
      // A name may need a column for each of its types.
      if (pattern.matchesPrefixOf(nodes)) columns.add(`${String(values[typeAt])} ${nodes.at(-1)}`);
      if (columns.size > MAX_COLUMNS) return true;
    }
  } catch (error) {
    // The storage group has been deleted, or has a name that only tablets can use.
    if (!hasCode(error, "PATH_NOT_FOUND", "PATH_INVALID", "SQL_SYNTAX")) throw error;
  }
  return false;
}
