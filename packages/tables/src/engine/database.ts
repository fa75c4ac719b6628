import { type DuckDBConnection, DuckDBInstance } from "@duckdb/node-api";
import { DATABASE } from "../base/names.ts";
import { quoteText } from "../base/tokens.ts";
import { installDialect } from "../dialect/dialect.ts";
import type { EngineOptions } from "./messages.ts";

/** Opens an empty database without access to files or extensions, and locks its settings. */
export async function openDatabase({ user, timeZone, memoryBytes }: EngineOptions): Promise<DuckDBConnection> {
  const instance = await DuckDBInstance.create(":memory:", {
    // Another thread could call a table function while this process waits for its next request.
    threads: "1",
    memory_limit: `${memoryBytes}B`,
    temp_directory: "",
    autoinstall_known_extensions: "false",
    autoload_known_extensions: "false",
    allow_community_extensions: "false",
    allow_persistent_secrets: "false",
    enable_external_access: "false",
  });
  const connection = await instance.connect();
  await installDialect(connection);
  const macros = (names: string[], body: string) => names.map((name) => `CREATE MACRO "${name}"() AS ${body}`);
  const statements = [
    ...macros(["user", "current_user", "session_user", "current_role"], quoteText(user)),
    ...macros(["current_database", "current_catalog"], quoteText(DATABASE)),
    `SET TimeZone = ${quoteText(timeZone)}`,
    "SET errors_as_json = true",
    "SET max_streaming_buffer_size = '1MB'",
    "SET disabled_filesystems = 'LocalFileSystem'",
    "SET lock_configuration = true",
  ];
  await connection.run(statements.join(";"));
  return connection;
}
