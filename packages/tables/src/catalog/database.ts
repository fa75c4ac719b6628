import { hash } from "node:crypto";
import { PGlite } from "@electric-sql/pglite";
import { SqlState } from "../base/errors.ts";
import type { Settings } from "../base/executor.ts";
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
  SELECT binary_upgrade_set_next_pg_authid_oid(${FIRST_OID - 1});
  CREATE ROLE reader LOGIN;
  DELETE FROM pg_shdescription;
  DELETE FROM pg_database WHERE datname <> current_database();
  UPDATE pg_database SET datname = 'ringtide';`;

export function startPostgres(template: Uint8Array | undefined): Promise<PGlite> {
  return PGlite.create({
    // -b is the mode of pg_upgrade, in which the superuser chooses OIDs. The WAL is in memory, so it is kept short.
    startParams: [...PGlite.defaultStartParams, "-b", "-c", "shared_buffers=16MB", "-c", "min_wal_size=32MB"],
    ...(template !== undefined && { loadDataDir: new Blob([new Uint8Array(template)]) }),
  });
}

/** A PostgreSQL database that has an empty copy of each table that one user may read. */
export class CatalogDatabase {
  readonly #postgres: PGlite;
  readonly #user: string;
  /** The quoted name of the schema or table that has each OID. */
  readonly #names = new Map<number, string>();
  #schemas = new Set<string>();
  /** The statements that created each table, by its quoted name. */
  #definitions = new Map<string, string>();

  constructor(postgres: PGlite, user: string) {
    this.#postgres = postgres;
    this.#user = user;
  }

  async setUp(): Promise<void> {
    // Updating the catalog also permits the names that CREATE ROLE reserves.
    const user = quoteText(this.#user);
    await this.#postgres.exec(`${SETUP}${SETTINGS_SETUP}
      UPDATE pg_authid SET rolname = 'ringtide' WHERE oid = ${OWNER_OID};
      UPDATE pg_authid SET rolname = rolname || '_system' WHERE rolname = ${user};
      UPDATE pg_authid SET rolname = ${user} WHERE oid = ${FIRST_OID - 1}`);
  }

  async setTables(tables: readonly Table[]): Promise<void> {
    const schemas = new Set(tables.map(({ schema }) => schema).filter((name) => !BUILT_IN_SCHEMAS.includes(name)));
    const own = tables.filter(({ schema }) => schema === "public" || schemas.has(schema));
    const definitions = new Map(own.map((table) => [qualifiedName(table), this.#definitionOf(table)]));
    const changes: string[] = [];
    for (const [name, sql] of this.#definitions) if (definitions.get(name) !== sql) changes.push(`DROP TABLE ${name}`);
    for (const name of this.#schemas.difference(schemas)) changes.push(`DROP SCHEMA ${quoteName(name)}`);
    for (const name of schemas.difference(this.#schemas)) {
      changes.push(`INSERT INTO pg_namespace VALUES (${this.#oidOf(quoteName(name))}, ${quoteText(name)}, ${OWNER_OID});
        GRANT USAGE ON SCHEMA ${quoteName(name)} TO PUBLIC`);
    }
    for (const [name, sql] of definitions) if (this.#definitions.get(name) !== sql) changes.push(sql);
    for (const sql of changes) await this.#postgres.exec(sql);
    if (changes.length > 0) await this.#postgres.exec("CHECKPOINT");
    this.#schemas = schemas;
    this.#definitions = definitions;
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
      await this.#postgres.exec("ROLLBACK");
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
