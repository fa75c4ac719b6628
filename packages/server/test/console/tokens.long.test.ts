import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock, systemRandom } from "@ringtide/common/node";
import { expect, it, onTestFinished } from "vitest";
import { keepLines } from "../../../../test/support/tls.ts";
import { Tokens } from "../../src/console/tokens.ts";

const HOUR_MS = 3_600_000;
const CREDENTIAL = "scrypt$16384$8$5$the-salt$the-key";
const unchanged = () => CREDENTIAL;

/** `start` returns the tokens of a node that has just started. */
function setUp() {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-tokens-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const time = { nowMs: 0 };
  const { logger, lines } = keepLines();
  const environment = { clock: { ...systemClock, wallMs: () => time.nowMs }, random: systemRandom, logger };
  const start = () => new Tokens(environment, directory);
  return { start, time, lines, directory, file: join(directory, "console-logins.json") };
}

it("keeps logins and logouts across a restart, in a private file without secrets", async () => {
  const { start, file } = setUp();
  const tokens = start();
  const [kept, revoked] = await Promise.all([tokens.issue("ann", CREDENTIAL), tokens.issue("ann", CREDENTIAL)]);
  await tokens.revoke(revoked);
  expect([await start().userOf(kept, unchanged), await start().userOf(revoked, unchanged)]).toEqual(["ann", undefined]);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  for (const secret of [kept, "the-salt", "the-key"]) expect(readFileSync(file, "utf8")).not.toContain(secret);
});

it("ends a login with a new password or a dropped user, but not with a stronger hash", async () => {
  const tokens = setUp().start();
  const token = await tokens.issue("ann", CREDENTIAL);
  const credentials = ["scrypt$16384$8$5$new-salt$the-key", undefined, "scrypt$32768$8$5$the-salt$new-key"];
  const users = await Promise.all(credentials.map((credential) => tokens.userOf(token, () => credential)));
  expect(users).toEqual([undefined, undefined, "ann"]);
});

it("ends a login after a day without use, and after a week in any case", async () => {
  const { start, time } = setUp();
  const tokens = start();
  const [idle, used] = [await tokens.issue("ann", CREDENTIAL), await tokens.issue("ann", CREDENTIAL)];
  for (time.nowMs = 12 * HOUR_MS; time.nowMs < 7 * 24 * HOUR_MS; time.nowMs += 12 * HOUR_MS) {
    expect(await tokens.userOf(used, unchanged)).toBe("ann");
    if (time.nowMs === 24 * HOUR_MS) expect(await tokens.userOf(idle, unchanged)).toBeUndefined();
  }
  expect(await tokens.userOf(used, unchanged)).toBeUndefined();
  // This also waits for the writes in the background.
  await tokens.revoke(used);
});

it("keeps a wall screen logged in until a week after its last renewal, also across restarts", async () => {
  const { start, time } = setUp();
  const token = await start().issue("ann", CREDENTIAL);
  for (; time.nowMs < 30 * 24 * HOUR_MS; time.nowMs += 6 * 24 * HOUR_MS) {
    const tokens = start();
    expect(await tokens.userOf(token, unchanged)).toBe("ann");
    await tokens.renew(token);
  }
  time.nowMs += 24 * HOUR_MS;
  await start().renew(token);
  expect(await start().userOf(token, unchanged)).toBeUndefined();
});

it("ends a login that was issued while the clocks were far ahead", async () => {
  const { start, time } = setUp();
  time.nowMs = 365 * 24 * HOUR_MS;
  const token = await start().issue("ann", CREDENTIAL);
  time.nowMs -= 2 * HOUR_MS;
  expect(await start().userOf(token, unchanged)).toBe("ann");
  time.nowMs = 0;
  expect(await start().userOf(token, unchanged)).toBeUndefined();
});

it("keeps the newest 20 logins of a user, and 1,000 in all", async () => {
  const tokens = setUp().start();
  const issue = (users: readonly string[]) => Promise.all(users.map((user) => tokens.issue(user, CREDENTIAL)));
  const valid = (issued: readonly string[]) =>
    Promise.all(issued.map(async (token) => (await tokens.userOf(token, unchanged)) !== undefined));
  const first = await issue(["bob", ...Array<string>(21).fill("ann")]);
  expect(await valid(first)).toEqual([true, false, ...Array<boolean>(20).fill(true)]);
  await issue(Array.from({ length: 980 }, (_, at) => `user${at}`));
  expect(await valid(first)).toEqual([false, false, ...Array<boolean>(20).fill(true)]);
});

it("logs a damaged or unwritable file, and accepts new logins", async () => {
  const { start, file, lines, directory } = setUp();
  const old = await start().issue("ann", CREDENTIAL);
  writeFileSync(file, readFileSync(file, "utf8").replace('"ann"', '"root"'));
  const tokens = start();
  expect(await tokens.userOf(old, unchanged)).toBeUndefined();
  rmSync(directory, { recursive: true });
  expect(await tokens.userOf(await tokens.issue("ann", CREDENTIAL), unchanged)).toBe("ann");
  expect(lines.map(({ message }) => message)).toEqual([
    "failed to read the console logins: their users must log in again",
    "failed to save the console logins: they end when this node stops",
  ]);
});
