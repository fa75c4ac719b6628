import { sql } from "@ringtide/client";
import { AUTOGEN, databasePath, hasCode, listed, policyOfPath } from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";
import type { ImportSession } from "../../import-session.ts";
import { storageGroupsOf } from "../../storage-groups.ts";
import { ambiguous } from "../parsing/text-file.ts";

/** SQL does not show a database's default retention policy, so the user must choose unless it has only autogen. */
export async function requirePolicy(path: string, database: string, session: ImportSession): Promise<void> {
  const policies = ((await storageGroupsOf(session)) ?? [])
    .map(policyOfPath)
    .filter((one) => one.database === database);
  if (policies.every(({ policy }) => policy === AUTOGEN)) return;
  const flags = new Set(policies.map(({ policy }) => `--database ${shellQuoted(`${database}/${policy}`)}`));
  throw ambiguous(path, `name one of the database's retention policies: ${listed([...flags], 5)}`);
}

/** Creates the storage group with the setting that line protocol gives it. Otherwise the first insert creates it. */
export async function createDatabase(database: string, session: ImportSession): Promise<void> {
  const path = databasePath(database);
  if ((await storageGroupsOf(session))?.includes(path) === true) return;
  try {
    await session.execute(sql`CREATE DATABASE ${sql.path(path)} WITH EXPIRE_SERIES=true`);
  } catch (error) {
    if (!hasCode(error, "STORAGE_GROUP_EXISTS", "NO_PERMISSION", "SQL_SEMANTIC")) throw error;
  }
}
