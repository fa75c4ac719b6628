import { type ErrorCode, PRIVILEGES } from "@ringtide/common";
import type { DialectName } from "@ringtide/session";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { KEYWORDS, parse } from "../src/index.ts";
import { errorOf, MS, runs, syntaxOf, tree } from "./helpers.ts";

const DIALECTS: readonly DialectName[] = ["ringtide", "iotdb-0.12", "iotdb-0.13", "iotdb-1"];
const read = (sql: string, dialect: DialectName = "ringtide") => parse(sql, { ...MS, syntax: syntaxOf(dialect) });

describe("statements about users, roles and privileges", () => {
  const ofJo = { grantee: "user", name: "jo" };
  const ofReader = { grantee: "role", name: "reader" };

  it.each<[string, object]>([
    ["CREATE USER jo 'secret'", { kind: "createUser", user: "jo", password: "secret" }],
    ['create user "jo" "it\'s ""ok"""', { kind: "createUser", user: "jo", password: 'it\'s "ok"' }],
    ["ALTER USER root SET PASSWORD 'secret';", { kind: "setPassword", user: "root", password: "secret" }],
    ["DROP USER jo", { kind: "dropUser", user: "jo" }],
    ["REASSIGN OWNED BY jo TO root", { kind: "reassignOwned", from: "jo", to: "root" }],
    ["reassign owned by owned to reassign;", { kind: "reassignOwned", from: "owned", to: "reassign" }],
    ["CREATE ROLE reader", { kind: "createRole", role: "reader" }],
    ["DROP ROLE reader", { kind: "dropRole", role: "reader" }],
    ["GRANT reader TO jo", { kind: "grantRole", role: "reader", user: "jo" }],
    ["REVOKE reader FROM jo", { kind: "revokeRole", role: "reader", user: "jo" }],
    ["LIST USER", { kind: "listUsers", role: undefined }],
    ["LIST USER OF ROLE reader", { kind: "listUsers", role: "reader" }],
    ["LIST ALL USER OF ROLE reader", { kind: "listUsers", role: "reader" }],
    ["LIST ROLE", { kind: "listRoles", user: undefined }],
    ["LIST ROLE OF USER jo", { kind: "listRoles", user: "jo" }],
    ["LIST ALL ROLE OF USER jo", { kind: "listRoles", user: "jo" }],
    ["LIST PRIVILEGES USER jo", { kind: "listPrivileges", ...ofJo, paths: [] }],
    [
      "LIST PRIVILEGES ROLE reader ON root.a.**, root.b",
      { kind: "listPrivileges", ...ofReader, paths: ["root.a", "root.b"] },
    ],
    ["LIST USER PRIVILEGES jo", { kind: "listPrivileges", ...ofJo, paths: [] }],
    ["LIST ROLE PRIVILEGES reader", { kind: "listPrivileges", ...ofReader, paths: [] }],
  ])("%s, in every dialect", (sql, expected) => {
    for (const dialect of DIALECTS) expect(read(sql, dialect)).toEqual(expected);
  });

  it.each<[string, object]>([
    ["USER jo PRIVILEGES 'READ_TIMESERIES' ON root.a", { ...ofJo, privileges: ["READ_TIMESERIES"], paths: ["root.a"] }],
    [
      "role reader privileges read_timeseries, INSERT_TIMESERIES, 'read_timeseries' on root.a.**, root.b.*, ROOT.a",
      { ...ofReader, privileges: ["READ_TIMESERIES", "INSERT_TIMESERIES"], paths: ["root.a", "root.b"] },
    ],
    ["USER jo PRIVILEGES ALL", { ...ofJo, privileges: PRIVILEGES, paths: [] }],
    ["USER jo PRIVILEGES CREATE_USER, ALL ON root.**", { ...ofJo, privileges: expect.any(Array), paths: ["root"] }],
    [
      'USER jo PRIVILEGES CREATE_DATABASE, DELETE_DATABASE ON root."a.*"',
      { ...ofJo, privileges: ["SET_STORAGE_GROUP", "DELETE_STORAGE_GROUP"], paths: ['root."a.*"'] },
    ],
  ])("GRANT and REVOKE %s, in every dialect", (rest, expected) => {
    for (const dialect of DIALECTS) {
      expect(read(`GRANT ${rest}`, dialect)).toEqual({ kind: "grantPrivileges", ...expected });
      expect(read(`REVOKE ${rest}`, dialect)).toEqual({ kind: "revokePrivileges", ...expected });
    }
  });
});

describe("the name of a user or role", () => {
  const WORDS = [...KEYWORDS, "select", "To", "root", "ROOT", "温度", "jo-2", "7", "5m", "12e4", "2020-01-01", "a@b"];

  it("may be any word, also a keyword", () => {
    for (const name of WORDS) {
      expect(tree(`CREATE USER ${name} 'secret'`)).toMatchObject({ user: name });
      expect(tree(`ALTER USER ${name} SET PASSWORD 'secret'`)).toMatchObject({ user: name });
      expect(tree(`DROP ROLE ${name}`)).toMatchObject({ role: name });
      expect(tree(`GRANT ${name} TO ${name}`)).toEqual({ kind: "grantRole", role: name, user: name });
      expect(tree(`REVOKE ${name} FROM ${name};`)).toEqual({ kind: "revokeRole", role: name, user: name });
      expect(tree(`GRANT USER ${name} PRIVILEGES ALL`)).toMatchObject({ kind: "grantPrivileges", name });
      expect(tree(`REVOKE ROLE ${name} PRIVILEGES ALL ON root`)).toMatchObject({ kind: "revokePrivileges", name });
      expect(tree(`LIST PRIVILEGES USER ${name} ON root.a`)).toMatchObject({ name, paths: ["root.a"] });
      expect(tree(`LIST USER PRIVILEGES ${name}`)).toMatchObject({ name });
    }
  });

  it("arrives as it was written in quotes, in every dialect", () => {
    const names = fc.oneof(
      fc.constantFrom("O'Brien", "a b", 'jo"e', '"jo"', "select", "user", "-- jo", "a.b", "a`b", "/*", "+1"),
      fc.string({ unit: "binary", minLength: 1 }),
    );
    fc.assert(
      fc.property(names, fc.constantFrom(...DIALECTS), (name, dialect) => {
        // IoTDB 0.12 keeps backslashes, including one that escapes a quote.
        const text = dialect === "iotdb-0.12" ? name.replaceAll("\\", "/") : name;
        const escaped = dialect === "iotdb-1" ? text : text.replaceAll("\\", "\\\\");
        const written = [`'${escaped.replaceAll("'", "''")}'`, `"${escaped.replaceAll('"', '""')}"`];
        if (dialect === "iotdb-0.13" || dialect === "iotdb-1") written.push(`\`${text.replaceAll("`", "``")}\``);
        const user = text.normalize("NFC");
        for (const each of written) {
          expect(read(`DROP USER ${each}`, dialect)).toEqual({ kind: "dropUser", user });
          expect(read(`GRANT ${each} TO ${each}`, dialect)).toEqual({ kind: "grantRole", role: user, user });
        }
      }),
      runs(500),
    );
  });
});

describe("words of these statements", () => {
  const WORDS = ["alter", "grant", "revoke", "list", "user", "role", "privileges", "password", "of", "USER"];

  it.each(WORDS)("%s stays a name of series, measurements and columns", (word) => {
    expect(tree(`INSERT INTO root.${word}.d(time, ${word}) VALUES (1, 2)`)).toMatchObject({
      device: `root.${word}.d`,
      measurements: [word],
    });
    expect(tree(`CREATE TIMESERIES root.a.${word}.role WITH DATATYPE=TEXT`)).toMatchObject({
      path: `root.a.${word}.role`,
    });
    expect(tree(`SELECT ${word}, d.${word}, s AS ${word} FROM root.${word} WHERE ${word} > 5`)).toMatchObject({
      items: [{ expression: word }, { expression: `d.${word}` }, { expression: "s", alias: word }],
      from: [`root.${word}`],
      where: [">", word, { value: 5n }],
    });
    expect(tree(`SELECT LAST ${word} FROM root.a`)).toMatchObject({ last: true, items: [{ expression: word }] });
    expect(tree(`SELECT count(${word}) FROM root.a`)).toMatchObject({ items: [{ expression: ["count", word] }] });
  });

  it.each(WORDS)("%s in backquotes is the same series as without", (word) => {
    const sql = `SELECT \`${word}\` FROM root.\`${word}\``;
    for (const dialect of ["iotdb-0.13", "iotdb-1"] as const) {
      expect(tree(sql, { ...MS, syntax: syntaxOf(dialect) })).toMatchObject({
        items: [{ expression: word }],
        from: [`root.${word}`],
      });
    }
  });
});

describe("what is refused", () => {
  it.each<[string, ErrorCode, string, string]>([
    ["GRANT USER jo PRIVILEGES READ_TIMSERIES", "ACCESS_INVALID", "1:26", "did you mean READ_TIMESERIES?"],
    ["GRANT USER jo PRIVILEGES 'user' ON root.a", "ACCESS_INVALID", "1:26", "did you mean"],
    ["GRANT USER jo PRIVILEGES ALL, WATCH_ALL", "ACCESS_INVALID", "1:31", "unknown privilege 'WATCH_ALL': use ALL,"],
    ["GRANT USER jo PRIVILEGES ALL ON root.a.*.b", "PATH_INVALID", "1:40", "only a final .* or .** is allowed"],
    ["GRANT USER jo PRIVILEGES ALL ON root.a.b*", "PATH_INVALID", "1:40", "only a final .* or .** is allowed"],
    ["LIST PRIVILEGES USER jo ON root.**.b.**", "PATH_INVALID", "1:33", "only a final .* or .** is allowed"],
    ["GRANT USER jo PRIVILEGES ALL ON a.b", "SQL_SYNTAX", "1:33", "expected a path from root"],
    ["GRANT WATERMARK_EMBEDDING TO a, b", "UNSUPPORTED", "1:7", "WATERMARK_EMBEDDING is not supported"],
    ["revoke watermark_embedding from a", "UNSUPPORTED", "1:8", "WATERMARK_EMBEDDING is not supported"],
    ["GRANT reader", "SQL_SYNTAX", "1:13", "expected TO, ',' or ON but found the end"],
    ["LIST USERS", "SQL_SYNTAX", "1:6", "did you mean USER?"],
    ["CREATE USER jo.doe 'secret'", "SQL_SYNTAX", "1:13", "the name 'jo.doe' must be quoted"],
    ["CREATE USER ' jo' 'secret'", "ACCESS_INVALID", "1:13", "invalid user name"],
    ["CREATE ROLE ''", "ACCESS_INVALID", "1:13", "invalid role name"],
    ["CREATE USER jo 'abc'", "ACCESS_INVALID", "1:16", "a password needs 4 to 256 characters"],
    ["ALTER USER jo SET PASSWORD ''", "ACCESS_INVALID", "1:28", "a password needs 4 to 256 characters"],
    ["CREATE USER jo", "SQL_SYNTAX", "1:15", "expected a password in quotes but found the end"],
  ])("%s", (sql, code, place, part) => {
    const error = errorOf(() => read(sql));
    expect([error.code, `${error.details["line"]}:${error.details["column"]}`]).toEqual([code, place]);
    expect(error.message).toContain(part);
  });
});

describe("tokens", () => {
  const read = (sql: string) => parse(sql, { precision: "ms", zone: "UTC" });
  const TOKEN = `rt_${"5a".repeat(32)}`;

  it.each([
    ["CREATE TOKEN t FOR USER app EXPIRES 365d", { kind: "createToken", user: "app", lifetimeMs: 31_536_000_000 }],
    ["create token t expires 1y", { kind: "createToken", name: "t", user: undefined, lifetimeMs: 31_536_000_000 }],
    ["CREATE TOKEN never FOR USER expires EXPIRES NEVER", { name: "never", user: "expires", lifetimeMs: undefined }],
    ["DROP TOKEN token FOR USER root", { kind: "dropToken", name: "token", user: "root" }],
    ["DROP TOKEN 'line 1'", { kind: "dropToken", name: "line 1", user: undefined }],
    ["SHOW TOKENS", { kind: "showTokens", user: undefined }],
    ["SHOW TOKENS FOR USER tokens", { kind: "showTokens", user: "tokens" }],
  ])("parses %s", (sql, statement) => {
    expect(read(sql)).toMatchObject(statement);
  });

  it.each([
    ["CREATE TOKEN t", /EXPIRES/],
    ["CREATE TOKEN t EXPIRES 0s", /1s to 100y/],
    ["CREATE TOKEN t EXPIRES 101y", /1s to 100y/],
    ["CREATE TOKEN t EXPIRES 3mo", /in days/],
    ["CREATE TOKEN '' EXPIRES NEVER", /invalid token name/],
  ])("refuses %s", (sql, message) => {
    expect(() => read(sql)).toThrow(message);
  });

  it.each([
    `DROP TOKEN ${TOKEN}`,
    `DROP TOKEN '${TOKEN}' FOR USER app`,
    `SHOW TOKENS FOR USER ${TOKEN}`,
    `CREATE TOKEN ${TOKEN} EXPIRES NEVER`,
    `SELECT s FROM root.a ${TOKEN}`,
    TOKEN,
  ])("does not repeat a pasted token in the error for %s", (sql) => {
    expect(() => read(sql)).toThrow(/^(?!.*5a5a).*rt_\*/s);
  });
});
