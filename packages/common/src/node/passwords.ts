import { createHmac, hash, randomBytes, type ScryptOptions, scrypt, timingSafeEqual } from "node:crypto";
import { RingtideError } from "../errors.ts";
import type { Passwords } from "../ports/index.ts";
import { saltOf } from "../privileges.ts";

/**
 * OWASP lists several parameter sets of equal strength. This one takes 16 MiB per login. N = 2^17 with p = 1 would take
 * 128 MiB, too much for a small node to spend on unauthenticated callers. Each credential records its parameters, so
 * that they can be raised later.
 */
const COSTS = { N: 2 ** 14, r: 8, p: 5 };
const SALT_BYTES = 16;
const KEY_BYTES = 32;
/** Leaves headroom above the parameters above, but bounds the memory for a credential with higher ones. */
const MAX_MEMORY_BYTES = 256 * 1024 * 1024;

const MARK_KEY = randomBytes(KEY_BYTES);

/** Hashes with scrypt (RFC 7914), on the thread pool that also serves file I/O. */
export const scryptPasswords: Passwords = {
  credentialOf: async (password, before) => {
    const salt = before === undefined ? randomBytes(SALT_BYTES).toString("base64") : saltOf(before);
    const key = await keyOf(password, salt, COSTS);
    return ["scrypt", COSTS.N, COSTS.r, COSTS.p, salt, key.toString("base64")].join("$");
  },
  isOutdated: (credential) => {
    const [N = 0, r = 0, p = 0] = credential.split("$").slice(1, 4).map(Number);
    return N * r * p < COSTS.N * COSTS.r * COSTS.p;
  },
  verify: async (password, credential) => {
    const [kind, N, r, p, salt, key] = credential.split("$");
    if (kind !== "scrypt" || salt === undefined || key === undefined)
      throw new RingtideError("FORMAT_UNKNOWN", `a password hash has the unknown format '${kind}': upgrade this node`);
    const expected = Buffer.from(key, "base64");
    const costs = { N: Number(N), r: Number(r), p: Number(p) };
    return timingSafeEqual(await keyOf(password, salt, costs), expected);
  },
  markOf: (...texts) => createHmac("sha256", MARK_KEY).update(JSON.stringify(texts)).digest("base64"),
  hashOfToken: (token) => hash("sha256", token, "base64url"),
};

function keyOf(password: string, salt: string, costs: ScryptOptions): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    // Composed and decomposed forms of a character must give the same password.
    const text = password.normalize("NFC");
    const options = { ...costs, maxmem: MAX_MEMORY_BYTES };
    scrypt(text, Buffer.from(salt, "base64"), KEY_BYTES, options, (error, key) =>
      error === null ? resolve(key) : reject(error),
    );
  });
}
