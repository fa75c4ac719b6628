import { RingtideError } from "@ringtide/common";
import type { DialectName } from "@ringtide/session";
import { amount } from "@ringtide/testkit/testing";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { parse, withoutPasswords } from "../src/index.ts";
import { errorOf, MS, runs, syntaxOf } from "./helpers.ts";

describe("withoutPasswords", () => {
  it.each([
    ["CREATE USER jo 'secret'", "CREATE USER jo '***'"],
    ["create user 'jo' \"secret\";", "create user 'jo' '***'"],
    ["CREATE USER `O'Brien` 'secret'", "CREATE USER `O'Brien` '***'"],
    ["-- new\nALTER USER jo\nSET PASSWORD 'secret'", "-- new\nALTER USER jo\nSET PASSWORD '***'"],
    ["ALTER USER 'jo' SET PASSWORD", "ALTER USER 'jo' SET PASSWORD"],
    ["ALTER USER jo SET PASWORD 'secret'", "ALTER USER jo SET PASWORD '***'"],
    ["ALTER USER jo SET secret", "ALTER USER jo SET '***'"],
    ["CREATE USER jo IDENTIFIED BY 'secret'", "CREATE USER jo '***'"],
    ["CREATE USER 'secret'", "CREATE USER '***'"],
    ["CRAETE USER jo 'secret'", "CRAETE USER '***'"],
    ["SHOW DEVICES; CREATE USER jo 'secret", "SHOW DEVICES; CREATE USER jo '***'"],
  ])("%j becomes %j", (sql, shown) => {
    expect(withoutPasswords(sql)).toBe(shown);
  });

  it.each([
    "",
    "SELECT password, user FROM root.a WHERE user = 'jo'",
    "EXPLAIN SELECT a FROM root.b WHERE TAGS(host) = 'web1'",
    "explain analyze SELECT a FROM root.b WHERE user = 'jo'",
    "TRACING SELECT a FROM root.b WHERE a = 'x'",
    "INSERT INTO root.a(time, password) VALUES (1, 'x')",
    "CREATE TIMESERIES root.a.b.password WITH DATATYPE='TEXT'",
    "CREATE ALIGNED TIMESERIES root.a.b(user TEXT ENCODING='PLAIN')",
    "CREATE ROLE 'reader'",
    "DROP USER 'jo'",
    "GRANT USER 'password' PRIVILEGES 'READ_TIMESERIES' ON root.a",
    "SELCT a FROM root.b",
  ])("leaves %j as it is", (sql) => {
    expect(withoutPasswords(sql)).toBe(sql);
  });

  it.each(["EXPLAIN", "EXPLAIN ANALYZE", "TRACING"])("masks a user statement after %s", (prefix) => {
    expect(withoutPasswords(`${prefix} CREATE USER jo 'secret'`)).not.toContain("secret");
  });

  it("knows where a string ends in the dialect", () => {
    const sql = "SELECT a FROM root.a WHERE b = 'C:\\'; CREATE USER jo 'secret'";
    expect(withoutPasswords(sql, syntaxOf("iotdb-1"))).toBe(
      "SELECT a FROM root.a WHERE b = 'C:\\'; CREATE USER jo '***'",
    );
  });
});

describe("an error about a statement with a password", () => {
  it("shows the rest of the statement, and the position", () => {
    const error = errorOf(() => parse("CREATE USER jo 'secret' 'again'", MS));
    expect(error.message.split("\n")).toEqual([
      "line 1:16: after the password: expected the end but found '***'",
      "CREATE USER jo '***'",
      "               ^^^^^",
    ]);
    const mistyped = errorOf(() => parse("ALTER USER jo SET PASWORD 'secret'", MS));
    expect(mistyped.message.split("\n")).toEqual([
      "line 1:19: expected PASSWORD but found 'PASWORD'; did you mean PASSWORD?",
      "ALTER USER jo SET PASWORD '***'",
      "                  ^^^^^^^",
    ]);
  });

  /** Occurs in each password, and nowhere else. */
  const MARK = "Zq9xKw7";
  const AROUND = fc.oneof(
    fc.string({ unit: "binary", maxLength: 20 }),
    fc
      .array(fc.constantFrom("'", '"', "`", "\\", "\\'", ";", " ", "--", "/*", "*/", "\n", "user", "\\q", ","), {
        maxLength: 8,
      })
      .map((parts) => parts.join("")),
  );
  const PASSWORD = fc.tuple(AROUND, AROUND).map(([before, after]) => before + MARK + after);
  const DIALECT = fc.constantFrom<DialectName>("ringtide", "iotdb-0.12", "iotdb-0.13", "iotdb-1");

  function expectHidden(sql: string, dialect: DialectName): void {
    expect(withoutPasswords(sql, syntaxOf(dialect))).not.toContain(MARK);
    try {
      parse(sql, { ...MS, syntax: syntaxOf(dialect) });
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
      expect(`${error.stack} ${JSON.stringify(error.details)}`).not.toContain(MARK);
    }
  }

  it("never shows a password that is a string, whatever is wrong with the statement", () => {
    const beginnings = [
      ...[
        "CREATE USER jo ",
        "CREATE USER 'O''Brien' ",
        "CREATE USER ",
        "CREATE USER jo e ",
        "CREATE USER a.b ",
        "CREATE ",
      ],
      ...[
        "ALTER USER jo SET PASSWORD ",
        "ALTER USER jo PASSWORD ",
        "ALTER USER jo SET ",
        "ALTER USER jo SET PASSWORD = ",
      ],
      ...[
        "ALTER jo SET PASSWORD ",
        "CRAETE USER jo ",
        "CREATE USR jo ",
        "USER jo ",
        "SET PASSWORD FOR jo = ",
        "ALTR USER ",
      ],
      ...[
        "SHOW DEVICES; CREATE USER jo ",
        "CREATE USER jo IDENTIFIED BY ",
        "CREATE USER ? ",
        "/* */ CREATE/**/USER jo",
      ],
    ];
    const endings = ["", ";", " x", "'", " 'x'", "; SHOW DEVICES", " /*", " ?"];
    fc.assert(
      fc.property(
        fc.constantFrom(...beginnings),
        PASSWORD,
        fc.constantFrom(...endings),
        DIALECT,
        (beginning, password, ending, dialect) => {
          // If another string follows, the first one is the name of the user.
          fc.pre(beginning !== "CREATE USER " || ending !== " 'x'");
          const escaped = dialect === "iotdb-1" ? password : password.replaceAll("\\", "\\\\");
          expectHidden(`${beginning}'${escaped.replaceAll("'", "''")}'${ending}`, dialect);
        },
      ),
      runs(amount(1_500, 3_000)),
    );
  });

  it("never shows a password with wrong quotes or without any", () => {
    const beginnings = [
      "CREATE USER jo ",
      "CREATE USER 'jo' ",
      "ALTER USER jo SET PASSWORD ",
      'ALTER USER "jo" SET PASSWORD ',
    ];
    const quotes = fc.constantFrom("", "'", '"', "`");
    fc.assert(
      fc.property(
        fc.constantFrom(...beginnings),
        quotes,
        PASSWORD,
        quotes,
        DIALECT,
        (beginning, open, text, close, dialect) => {
          // A comment or a semicolon in front would end the statement before its password.
          const password = open === "" ? text.replace(/^(?:[\s;]|--|\/\*)+/u, "") : text;
          expectHidden(beginning + open + password + close, dialect);
        },
      ),
      runs(amount(1_500, 3_000)),
    );
  });
});
