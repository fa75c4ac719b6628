import { hash } from "node:crypto";
import { PGlite } from "@electric-sql/pglite";
import { SqlState } from "../base/errors.ts";
import type { Settings } from "../base/executor.ts";
import { DATABASE } from "../base/names.ts";
import type { Table } from "../base/tables.ts";
import { quoteName, quoteText } from "../base/tokens.ts";
import { applySettings, SETTINGS_SETUP } from "./settings.ts";

const BUILT_IN_SCHEMAS = ["public", "pg_catalog", "pg_toast", "information_schema"];
const SYSTEM_COLUMNS = ["tableoid", "xmin", "xmax", "cmin", "cmax", "ctid"];
const OWNER_OID = 10;
/** The OIDs of schemas and tables lie above those that PostgreSQL assigns, and fit into a signed integer. */
const FIRST_OID = 2 ** 30;
/** A table needs an OID each for itself, its row type and its array type. */
const OID_STEP = 4;
const READER_OID = FIRST_OID - 1;
const DATABASE_OID = FIRST_OID - 2;
/** PGlite has no autovacuum, and each change of the user or of a table leaves dead rows in the catalog. */
const CHANGES_PER_VACUUM = 2000;
/** A transaction locks each table that it changes, and the number of locks is limited. */
const CHANGES_PER_TRANSACTION = 50;

/**
 * The planner evaluates an immutable function, so the policy raises its error although the table is empty. Without
 * the built-in set_config and PL/pgSQL, a query cannot change back to the superuser. The other revoked functions have effects
 * that outlast a rollback.
 */
const SETUP = `
  -- Single-user mode leaves this unset, so ROLLBACK would have no value to restore.
  SET SESSION AUTHORIZATION postgres;
  CREATE FUNCTION pg_catalog.rows_are_in_ringtide() RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
    RAISE 'a statement on the catalog cannot read the rows of a table' USING ERRCODE = '${SqlState.featureNotSupported}';
  END $$;
  UPDATE pg_proc SET proacl = '{postgres=X/postgres}'
    WHERE proname ~ '^(set_config$|binary_upgrade_|pg_(terminate|cancel)_backend$|pg_export_snapshot$)';
  REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC;
  ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO PUBLIC;
  SELECT binary_upgrade_set_next_pg_authid_oid(${READER_OID});
  CREATE ROLE reader LOGIN;
  DELETE FROM pg_shdescription;
  DELETE FROM pg_database WHERE datname <> current_database();
  UPDATE pg_authid SET rolname = 'ringtide' WHERE oid = ${OWNER_OID};`;

/** -b is the mode of pg_upgrade, in which the superuser chooses OIDs. The WAL is in memory, so it is kept short. */
const START_PARAMS = [...PGlite.defaultStartParams, "-b", "-c", "shared_buffers=16MB", "-c", "min_wal_size=32MB"];

/** Runs initdb, and returns an archive of the data directory. */
export async function createTemplate(): Promise<Uint8Array> {
  const postgres = await PGlite.create({ startParams: START_PARAMS });
  // pgAdmin hides the databases of initdb, which it recognizes by their OIDs.
  await postgres.exec(`CREATE DATABASE ${DATABASE} OID ${DATABASE_OID} STRATEGY file_copy`);
  return (await postgres.dumpDataDir("gzip")).bytes();
}

export function startPostgres(template: Uint8Array): Promise<PGlite> {
  const loadDataDir = new Blob([new Uint8Array(template)]);
  return PGlite.create({ startParams: START_PARAMS, database: DATABASE, loadDataDir });
}

/** A PostgreSQL database that has an empty copy of each table that the current user may read. */
export class CatalogDatabase {
  readonly #postgres: PGlite;
  #user = "reader";
  #changesSinceVacuum = 0;
  /** The quoted name of the current schema or table that has each OID. */
  readonly #names = new Map<number, string>();
  #schemas = new Set<string>();
  /** The statements that created each table, by its quoted name. */
  #definitions = new Map<string, string>();

  constructor(postgres: PGlite) {
    this.#postgres = postgres;
  }

  async setUp(): Promise<void> {
    await this.#postgres.exec(SETUP + SETTINGS_SETUP);
  }

  /** Renames the one unprivileged role. A built-in role with the same name has a suffix for as long as that lasts. */
  async setUser(user: string): Promise<void> {
    if (user === this.#user) return;
    // Updating the catalog also permits the names that CREATE ROLE reserves.
    await this.#change([
      `UPDATE pg_authid SET rolname = '' WHERE oid = ${READER_OID};
      UPDATE pg_authid SET rolname = ${quoteText(this.#user)} WHERE rolname = ${quoteText(`${this.#user}_system`)};
      UPDATE pg_authid SET rolname = rolname || '_system' WHERE rolname = ${quoteText(user)};
      UPDATE pg_authid SET rolname = ${quoteText(user)} WHERE oid = ${READER_OID}`,
    ]);
    this.#user = user;
  }

  /** Changes only what differs from the previous statement, so users with the same privileges cost nothing here. */
  async setTables(tables: readonly Table[]): Promise<void> {
    const schemas = new Set(tables.map(({ schema }) => schema).filter((name) => !BUILT_IN_SCHEMAS.includes(name)));
    const own = tables.filter(({ schema }) => schema === "public" || schemas.has(schema));
    const names = new Set([...Array.from(schemas, quoteName), ...own.map(qualifiedName)]);
    for (const [oid, name] of this.#names) if (!names.has(name)) this.#names.delete(oid);
    const definitions = new Map(own.map((table) => [qualifiedName(table), this.#definitionOf(table)]));
    const drops: string[] = [];
    const creations: string[] = [];
    for (const [name, sql] of this.#definitions) if (definitions.get(name) !== sql) drops.push(`DROP TABLE ${name}`);
    for (const name of this.#schemas.difference(schemas)) drops.push(`DROP SCHEMA ${quoteName(name)}`);
    for (const name of schemas.difference(this.#schemas)) {
      creations.push(`INSERT INTO pg_namespace VALUES (${this.#oidOf(quoteName(name))}, ${quoteText(name)}, ${OWNER_OID});
        GRANT USAGE ON SCHEMA ${quoteName(name)} TO PUBLIC`);
    }
    for (const [name, sql] of definitions) if (this.#definitions.get(name) !== sql) creations.push(sql);
    // A table's file is removed when its DROP commits, and only then can a new version of the table take its name.
    await this.#change(drops);
    await this.#change(creations);
    if (drops.length + creations.length > 0) await this.#postgres.exec("CHECKPOINT");
    this.#schemas = schemas;
    this.#definitions = definitions;
  }

  async #change(statements: readonly string[]): Promise<void> {
    for (let from = 0; from < statements.length; from += CHANGES_PER_TRANSACTION)
      await this.#postgres.exec(statements.slice(from, from + CHANGES_PER_TRANSACTION).join(";"));
    this.#changesSinceVacuum += statements.length;
    if (this.#changesSinceVacuum < CHANGES_PER_VACUUM) return;
    this.#changesSinceVacuum = 0;
    await this.#postgres.exec("VACUUM pg_attribute, pg_authid, pg_class, pg_depend, pg_namespace, pg_policy, pg_type");
    await this.#postgres.exec("CHECKPOINT");
  }

  /** Runs protocol messages as the unprivileged user, in a transaction that is rolled back. */
  async run(messages: Uint8Array, settings: Settings, onRawData: (bytes: Uint8Array) => void): Promise<void> {
    const searchPath = settings.searchPath ?? ["public", ...this.#schemas];
    try {
      await this.#postgres.exec(`BEGIN READ ONLY;
        ${applySettings(settings.values, searchPath.map(quoteName).join(", "))};
        SET LOCAL SESSION AUTHORIZATION ${quoteName(this.#user)}`);
      await this.#postgres.execProtocolRawStream(messages, { onRawData });
    } finally {
      // Advisory locks outlast a rollback, and the next statement may be another user's.
      await this.#postgres.exec("ROLLBACK; SELECT pg_advisory_unlock_all()");
    }
  }

  #definitionOf(table: Table): string {
    const tableName = qualifiedName(table);
    const oid = this.#oidOf(tableName);
    const renames: string[] = [];
    const columns = table.columns.map(({ name, type }, index) => {
      if (!SYSTEM_COLUMNS.includes(name)) return `${quoteName(name)} ${type}`;
      // CREATE TABLE rejects these names, but xmin and xmax are plausible fields.
      renames.push(`DELETE FROM pg_attribute WHERE attrelid = ${oid} AND attname = '${name}';
        UPDATE pg_attribute SET attname = '${name}' WHERE attrelid = ${oid} AND attnum = ${index + 1};`);
      return `"${name} ${oid}" ${type}`;
    });
    return `SELECT binary_upgrade_set_next_heap_pg_class_oid(${oid}), binary_upgrade_set_next_heap_relfilenode(${oid}),
        binary_upgrade_set_next_pg_type_oid(${oid + 1}), binary_upgrade_set_next_array_pg_type_oid(${oid + 2}),
        binary_upgrade_set_next_attribute_versions(array_fill('0/1'::pg_lsn, ARRAY[${columns.length}]));
      CREATE TABLE ${tableName} (${columns.join(", ")});
      ALTER TABLE ${tableName} ENABLE ROW LEVEL SECURITY;
      CREATE POLICY ringtide ON ${tableName} USING (rows_are_in_ringtide());
      ${renames.join("")}`;
  }

  /** Derives the OID from the name, because clients keep OIDs for longer than this process lives. */
  #oidOf(name: string): number {
    for (let digest = hash("sha256", name, "buffer"); ; digest = hash("sha256", digest, "buffer")) {
      const oid = FIRST_OID + ((digest.readUInt32LE() * OID_STEP) % FIRST_OID);
      if ((this.#names.get(oid) ?? name) !== name) continue;
      this.#names.set(oid, name);
      return oid;
    }
  }
}

function qualifiedName({ schema, name }: Table): string {
  return `${quoteName(schema)}.${quoteName(name)}`;
}
