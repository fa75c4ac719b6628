import { scryptSync } from "node:crypto";
import { expect, it } from "vitest";
import { scryptPasswords } from "../src/node/passwords.ts";

/** The costs that OWASP asks for, as N and p with r = 8. All are of the same strength. */
const OWASP: readonly (readonly [number, number])[] = [
  [2 ** 17, 1],
  [2 ** 16, 2],
  [2 ** 15, 3],
  [2 ** 14, 5],
  [2 ** 13, 10],
];

it("password hashes are as costly as OWASP recommends", async () => {
  const credential = await scryptPasswords.credentialOf("secret");
  const [, N, r, p] = credential.split("$").map(Number);
  expect(r).toBe(8);
  expect(OWASP).toContainEqual([N, p]);
  expect(await scryptPasswords.verify("secret", credential)).toBe(true);
  expect(await scryptPasswords.verify("Secret", credential)).toBe(false);
});

it("a credential of release 0.2.0 still proves its password", async () => {
  const salt = Buffer.alloc(16, 7);
  const key = scryptSync("secret", salt, 32, { N: 2 ** 14, r: 8, p: 1 });
  const credential = `scrypt$16384$8$1$${salt.toString("base64")}$${key.toString("base64")}`;
  expect(await scryptPasswords.verify("secret", credential)).toBe(true);
});
