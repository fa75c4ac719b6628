import { hexText } from "@ringtide/common";
import { RequestTable } from "@ringtide/engine";
import { expect, it } from "vitest";
import { Access } from "../../src/meta/access.ts";
import type { AccessCommand } from "../../src/meta/access-command.ts";
import { RestoredMeta } from "../../src/meta/restored-meta.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

const user = (name: string): AccessCommand => ({ kind: "createUser", user: name, credential: "c" });
const token = (owner: string, name: string, expiresMs?: number): AccessCommand => ({
  kind: "createToken",
  user: owner,
  name,
  hash: `${owner}/${name}`,
  createdMs: 0,
  ...(expiresMs !== undefined && { expiresMs }),
});
const login = (owner: string, hash: string, parent?: string): AccessCommand => ({
  kind: "createLogin",
  user: owner,
  salt: "c",
  hash,
  atMs: 0,
  ...(parent !== undefined && { parent }),
});

function accessAfter(...commands: readonly AccessCommand[]): Access {
  const access = new Access();
  for (const command of commands) expect(access.execute(command)).toMatchObject({ ok: true });
  return access;
}

function valid(access: Access, hashes: readonly string[], nowMs = 0): readonly string[] {
  return hashes.filter((hash) => access.tokens.isValid(hash, nowMs));
}

it("a token is valid until it expires or is dropped, and an expired one stays listed", () => {
  const access = accessAfter(user("ann"), token("ann", "a", 10), token("ann", "b"));
  expect(valid(access, ["ann/a", "ann/b", "ann/c"], 9)).toEqual(["ann/a", "ann/b"]);
  expect(valid(access, ["ann/a", "ann/b"], 10)).toEqual(["ann/b"]);
  const before = access.restrictions;
  access.execute({ kind: "dropToken", user: "ann", name: "b" });
  expect(valid(access, ["ann/b"])).toEqual([]);
  expect(access.restrictions).toBeGreaterThan(before);
  expect(access.tokens.of("ann").map(({ name }) => name)).toEqual(["a"]);
});

it("refuses a token of an unknown user, of root without a password, with a taken name, or beyond 100", () => {
  const hundred = Array.from({ length: 100 }, (_, i) => token("ann", `t${i}`));
  const access = accessAfter(user("ann"), login("ann", "l"), ...hundred);
  expect(access.execute(token("bob", "t"))).toMatchObject({ code: "ACCESS_NOT_FOUND" });
  expect(access.execute(token("root", "t"))).toMatchObject({ code: "ACCESS_INVALID" });
  expect(access.execute(token("ann", "t0"))).toMatchObject({ code: "ACCESS_EXISTS" });
  expect(access.execute(token("ann", "more"))).toMatchObject({ code: "ACCESS_INVALID" });
  expect(access.execute(login("ann", "m"))).toMatchObject({ ok: true });
});

it("a new password ends console logins but no token, and DROP USER ends both for good", () => {
  const access = accessAfter(user("ann"), user("bob"), token("ann", "a"), login("ann", "l"), login("bob", "m"));
  const all = ["ann/a", "l", "m"];
  access.execute({ kind: "renewCredential", user: "ann", before: "c", credential: "stronger" });
  expect(valid(access, all)).toEqual(all);
  access.execute({ kind: "setCredential", user: "ann", credential: "d" });
  expect(valid(access, all)).toEqual(["ann/a", "m"]);
  expect(access.execute(login("ann", "late"))).toMatchObject({ ok: false });
  for (const name of ["ann", "bob"]) access.execute({ kind: "dropUser", user: name });
  access.execute(user("ann"));
  expect(valid(access, all)).toEqual([]);
  expect(access.tokens.of("ann")).toEqual([]);
});

it("a console login lasts for 24 idle hours or 7 days, and for 7 days after a renewal", () => {
  const access = accessAfter(user("ann"), login("ann", "idle"), login("ann", "used"), login("ann", "wall"));
  const all = ["idle", "used", "wall"];
  access.execute({ kind: "useLogin", hash: "wall", atMs: HOUR_MS, renews: true });
  for (let atMs = 0; atMs < 7 * DAY_MS; atMs += 20 * HOUR_MS) access.execute({ kind: "useLogin", hash: "used", atMs });
  expect(access.execute({ kind: "useLogin", hash: "idle", atMs: DAY_MS })).toEqual({ ok: true, affected: 0 });
  expect(valid(access, all, 7 * DAY_MS - 1)).toEqual(["used", "wall"]);
  expect(valid(access, all, 7 * DAY_MS)).toEqual(["wall"]);
  expect(valid(access, all, 7 * DAY_MS + HOUR_MS)).toEqual([]);
});

it("a console login that began with a token ends with it, and is no token itself", () => {
  const access = accessAfter(user("ann"), token("ann", "a", 10), login("ann", "l", "ann/a"));
  expect([valid(access, ["l"], 9), valid(access, ["l"], 10)]).toEqual([["l"], []]);
  expect([access.tokens.find("l"), access.tokens.login("ann/a", 0)]).toEqual([undefined, undefined]);
  access.execute({ kind: "dropToken", user: "ann", name: "a" });
  expect(valid(access, ["l"])).toEqual([]);
  expect(access.execute(login("ann", "late", "ann/a"))).toMatchObject({ ok: false });
});

it("keeps the most recently used console logins, 20 per user and 1,000 in all, also across a snapshot", () => {
  const first = new Access();
  for (let i = 0; i < 1000; i++) {
    if (i % 20 === 0) first.execute(user(`u${i / 20}`));
    first.execute(login(`u${Math.floor(i / 20)}`, `l${i}`));
  }
  for (const hash of ["l0", "l20"]) first.execute({ kind: "useLogin", hash, atMs: 1 });
  const access = new Access();
  access.restore(JSON.parse(JSON.stringify(first.store())));
  for (const command of [login("u1", "own"), user("new"), login("new", "other")]) access.execute(command);
  expect(valid(access, ["l0", "l1", "l2", "l20", "l21", "l22", "own", "other"]).join()).toBe("l0,l2,l20,l22,own,other");
});

it("a restore keeps tokens and drops console logins, and a state without either has no new field", () => {
  expect(Object.keys(accessAfter(user("ann")).store())).toEqual(["access"]);
  const stored = accessAfter(user("ann"), token("ann", "a"), login("ann", "l")).store();
  const requests = hexText(new RequestTable().encode());
  const backup = JSON.stringify({ format: 1, index: 9, requests, storageGroups: [], drops: [], ...stored });
  const restored = new Access();
  restored.restore(JSON.parse(new TextDecoder().decode(new RestoredMeta(backup).encode(new Uint8Array(0)))));
  expect(valid(restored, ["ann/a", "l"])).toEqual(["ann/a"]);
});
