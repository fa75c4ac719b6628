import { databaseScope, type Privilege } from "@ringtide/common";
import * as v from "valibot";
import { expect, it } from "vitest";
import { Access } from "../../src/meta/access.ts";
import { ACCESS_COMMAND, type AccessCommand } from "../../src/meta/access-command.ts";

const CREATE_ANN = { kind: "createUser", user: "ann", credential: "c" } as const;

function grant(name: string, privileges: readonly Privilege[], paths: readonly string[], grantee: "user" | "role") {
  return { kind: "grantPrivileges", grantee, name, privileges, paths } as const;
}

function accessAfter(...commands: readonly AccessCommand[]): Access {
  const access = new Access();
  for (const command of commands) expect(access.execute(command)).toMatchObject({ ok: true });
  return access;
}

it("a privilege applies to its path and everything below it, and to nothing else", () => {
  const access = accessAfter(CREATE_ANN, grant("ann", ["READ_TIMESERIES"], ["root.a.b"], "user"));
  const allowed = (path?: string) => access.may("ann", "READ_TIMESERIES", path);
  expect([allowed("root.a.b"), allowed("root.a.b.c.s"), allowed("root.a.b.**")]).toEqual([true, true, true]);
  const others = ["root.a", "root.a.bc", "root.a.*", "root.**", "root.*.b", 'root.a."b.c"', "root"];
  expect(others.filter(allowed)).toEqual([]);
  expect(allowed()).toBe(false);
  expect(access.may("ann", "INSERT_TIMESERIES", "root.a.b")).toBe(false);
  expect(access.may("bob", "READ_TIMESERIES", "root.a.b")).toBe(false);
});

it("a privilege on a database covers its retention policies, and no pattern that reaches further", () => {
  const access = accessAfter(
    CREATE_ANN,
    grant("ann", ["READ_TIMESERIES"], ["a", "*", "b*", "c.d"].map(databaseScope), "user"),
  );
  const allowed = (path: string) => access.may("ann", "READ_TIMESERIES", path);
  const covered = ["root.a", "root.a.**", "root.a/year.m", 'root."a/one year".m', 'root."*".m', 'root."c.d/e".m'];
  expect(covered.filter(allowed)).toEqual(covered);
  expect(
    ["root", "root.*", "root.**", "root.a*", "root.ab", "root.b*.m", "root.b/a", "root.c.d"].filter(allowed),
  ).toEqual([]);
});

it("a user has the privileges of a role for as long as it is granted", () => {
  const access = accessAfter(
    CREATE_ANN,
    { kind: "createRole", role: "readers" },
    grant("readers", ["READ_TIMESERIES", "MONITOR"], ["root.a"], "role"),
    { kind: "grantRole", role: "readers", user: "ann" },
  );
  const may = () => [access.may("ann", "READ_TIMESERIES", "root.a.s"), access.may("ann", "MONITOR")];
  expect(may()).toEqual([true, true]);
  access.execute({ kind: "revokeRole", role: "readers", user: "ann" });
  expect(may()).toEqual([false, false]);
  access.execute({ kind: "grantRole", role: "readers", user: "ann" });
  access.execute({ kind: "dropRole", role: "readers" });
  access.execute({ kind: "createRole", role: "readers" });
  expect([may(), access.rolesOf("ann")]).toEqual([[false, false], []]);
});

it("the user root always exists, may do everything, and is open until it has a password", () => {
  const access = new Access();
  expect([access.isOpen, access.store()]).toEqual([true, {}]);
  expect(access.may("root", "MAINTAIN")).toBe(true);
  expect(access.execute({ kind: "dropUser", user: "root" })).toMatchObject({ ok: false, code: "ACCESS_INVALID" });
  expect(access.execute(grant("root", ["MONITOR"], ["root"], "user"))).toMatchObject({ code: "ACCESS_INVALID" });
  access.execute({ kind: "setCredential", user: "root", credential: "new" });
  expect([access.isOpen, access.credentialOf("root")]).toEqual([false, "new"]);
});

it("reports what already exists or is missing, and then changes nothing", () => {
  const access = accessAfter(CREATE_ANN, grant("ann", ["MONITOR"], ["root"], "user"));
  const { changes } = access;
  const refused: readonly (readonly [AccessCommand, string])[] = [
    [CREATE_ANN, "ACCESS_EXISTS"],
    [grant("ann", ["MONITOR"], ["root"], "user"), "ACCESS_EXISTS"],
    [{ kind: "dropUser", user: "bob" }, "ACCESS_NOT_FOUND"],
    [{ kind: "setCredential", user: "bob", credential: "c" }, "ACCESS_NOT_FOUND"],
    [{ kind: "dropRole", role: "none" }, "ACCESS_NOT_FOUND"],
    [{ kind: "grantRole", role: "none", user: "ann" }, "ACCESS_NOT_FOUND"],
    [{ ...grant("ann", ["MAINTAIN"], ["root"], "user"), kind: "revokePrivileges" }, "ACCESS_NOT_FOUND"],
  ];
  for (const [command, code] of refused) expect(access.execute(command)).toMatchObject({ ok: false, code });
  expect(access.changes).toBe(changes);
});

it("is restored unchanged from its stored state, whatever the names are", () => {
  const access = accessAfter(
    ...["ann", "O'Brien", "张伟", "__proto__"].map((user) => ({ ...CREATE_ANN, user })),
    { kind: "createRole", role: "constructor" },
    { kind: "grantRole", role: "constructor", user: "__proto__" },
    grant("constructor", ["READ_TIMESERIES", "SET_STORAGE_GROUP"], ["root.b", "root.a"], "role"),
  );
  const stored = access.store();
  const again = new Access();
  again.restore(JSON.parse(JSON.stringify(stored)) as typeof stored);
  expect(again.store()).toEqual(stored);
  expect(again.may("__proto__", "READ_TIMESERIES", "root.a.s")).toBe(true);
  expect(again.grantsTo("role", "constructor")).toEqual([
    { path: "root.a", privileges: ["SET_STORAGE_GROUP", "READ_TIMESERIES"] },
    { path: "root.b", privileges: ["SET_STORAGE_GROUP", "READ_TIMESERIES"] },
  ]);
});

it.each([
  { kind: "createUser", user: "", credential: "c" },
  { kind: "createUser", user: "ann" },
  { kind: "dropRole", user: "ann" },
  { kind: "grantPrivileges", grantee: "group", name: "ann", privileges: ["MONITOR"], paths: ["root"] },
  { kind: "grantPrivileges", grantee: "user", name: "ann", privileges: ["FLY"], paths: ["root"] },
  { kind: "grantPrivileges", grantee: "user", name: "ann", privileges: ["MONITOR"], paths: [] },
])("refuses the malformed command %o", (fields) => {
  expect(v.is(ACCESS_COMMAND, fields)).toBe(false);
});
