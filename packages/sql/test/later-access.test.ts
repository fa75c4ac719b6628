import type { DialectName } from "@ringtide/session";
import { expect, it } from "vitest";
import { parse } from "../src/index.ts";
import { errorOf, MS, syntaxOf } from "./helpers.ts";

/** GRANT, REVOKE and LIST in the syntax of IoTDB 1.3 and later. */

const DIALECTS: readonly DialectName[] = ["ringtide", "iotdb-0.12", "iotdb-0.13", "iotdb-1"];
const WRITE = ["INSERT_TIMESERIES", "CREATE_TIMESERIES", "DELETE_TIMESERIES", "ALTER_TIMESERIES"];
const toJo = { grantee: "user", name: "jo" };
const toReader = { grantee: "role", name: "reader" };

it.each<[string, string, object]>([
  ["READ ON root.ln.**", "USER jo", { ...toJo, privileges: ["READ_TIMESERIES"], paths: ["root.ln"] }],
  ["WRITE ON root.ln.*, root.b", "ROLE reader", { ...toReader, privileges: WRITE, paths: ["root.ln", "root.b"] }],
  ["read_data, READ_SCHEMA on root.**", "user jo", { ...toJo, privileges: ["READ_TIMESERIES"], paths: ["root"] }],
  ["WRITE_DATA, WRITE_SCHEMA ON root.a", "USER 'jo'", { ...toJo, privileges: WRITE, paths: ["root.a"] }],
  ["MAINTAIN", "USER jo", { ...toJo, privileges: ["MAINTAIN"], paths: [] }],
  ["READ_TIMESERIES ON root.a", "USER jo", { ...toJo, privileges: ["READ_TIMESERIES"], paths: ["root.a"] }],
  ["MANAGE_DATABASE ON root.**", "USER jo", { privileges: ["SET_STORAGE_GROUP", "DELETE_STORAGE_GROUP"] }],
  ["MANAGE_USER ON root.**", "USER jo", { privileges: ["CREATE_USER", "DELETE_USER", "MODIFY_PASSWORD", "LIST_USER"] }],
])("GRANT %s TO %s, and REVOKE it FROM there, in every dialect", (what, who, expected) => {
  for (const dialect of DIALECTS) {
    const options = { ...MS, syntax: syntaxOf(dialect) };
    expect(parse(`GRANT ${what} TO ${who}`, options)).toMatchObject({ kind: "grantPrivileges", ...expected });
    expect(parse(`REVOKE ${what} FROM ${who};`, options)).toMatchObject({ kind: "revokePrivileges", ...expected });
  }
});

it.each<[string, object]>([
  ["GRANT ROLE reader TO jo", { kind: "grantRole", role: "reader", user: "jo" }],
  ["REVOKE ROLE reader FROM jo", { kind: "revokeRole", role: "reader", user: "jo" }],
  ["GRANT ROLE TO jo", { kind: "grantRole", role: "ROLE", user: "jo" }],
  ["GRANT READ TO USER", { kind: "grantRole", role: "READ", user: "USER" }],
  ["GRANT USER to PRIVILEGES READ", { kind: "grantPrivileges", name: "to", privileges: ["READ_TIMESERIES"] }],
  ["LIST PRIVILEGES OF USER jo", { kind: "listPrivileges", ...toJo, paths: [] }],
  ["LIST PRIVILEGES OF ROLE reader", { kind: "listPrivileges", ...toReader, paths: [] }],
])("%s, in every dialect", (sql, expected) => {
  for (const dialect of DIALECTS) expect(parse(sql, { ...MS, syntax: syntaxOf(dialect) })).toMatchObject(expected);
});

it.each<[string, string, string]>([
  ["GRANT READ ON root.a TO USER jo WITH GRANT OPTION", "UNSUPPORTED", "WITH GRANT OPTION is not supported"],
  ["GRANT READ_SCHEMA ON root.a TO USER jo", "UNSUPPORTED", "use READ"],
  ["GRANT USE_PIPE ON root.a TO USER jo", "UNSUPPORTED", "USE_PIPE is not supported"],
  ["GRANT READ ON root.a TO jo", "SQL_SYNTAX", "expected USER or ROLE"],
  ["GRANT READ ON root.a FROM USER jo", "SQL_SYNTAX", "expected"],
  ["REVOKE READ ON root.a TO USER jo", "SQL_SYNTAX", "expected"],
])("%s is refused", (sql, code, part) => {
  const error = errorOf(() => parse(sql, MS));
  expect([error.code, error.message]).toEqual([code, expect.stringContaining(part)]);
});
