import { scryptSync } from "node:crypto";
import { setImmediate } from "node:timers/promises";
import { Access, type AccessCommand, type MetaCommand, type Served } from "@ringtide/cluster";
import type { Clock, Passwords } from "@ringtide/common";
import { scryptPasswords, systemClock } from "@ringtide/common/node";
import { expect, it } from "vitest";
import type { AuditEvent } from "../src/access/audit.ts";
import { LogInQueue } from "../src/access/log-in-queue.ts";
import { type LogInOptions, LogIns } from "../src/access/log-ins.ts";
import { Rights } from "../src/access/rights.ts";

const PLAIN: Passwords = {
  credentialOf: async (password) => `<${password}>`,
  isOutdated: () => false,
  verify: async (password, credential) => credential === `<${password}>`,
  markOf: (...texts) => JSON.stringify(texts),
  hashOfToken: (token) => [...token].reverse().join(""),
};

const NEVER_AWAY = { pending: () => undefined, hearsMajority: true };

/** A cluster whose other nodes have no newer state than this one. */
function clusterWith(
  access: Access,
  catchUpMetaForWrite = async (): Promise<Served> => "leader",
): LogInOptions["cluster"] {
  return {
    metaFreshness: NEVER_AWAY,
    metaState: { access },
    time: { nowMs: 0 },
    coordinator: { catchUpMetaForWrite, writeMeta: () => expect.unreachable() },
  };
}

/** A cluster with these users, where root has the password "rootpw", or its initial one. */
function logIns(users: Readonly<Record<string, string>>, passwords = PLAIN) {
  const access = new Access();
  for (const [user, password] of Object.entries(users))
    access.execute({ kind: user === "root" ? "setCredential" : "createUser", user, credential: `<${password}>` });
  const events: AuditEvent[] = [];
  const subject = new LogIns({
    cluster: clusterWith(access),
    clock: systemClock,
    passwords,
    audit: (event) => events.push(event),
    ownerKey: "f00d",
  });
  const as = (user: string, password = "", isIotdb = false) =>
    subject.logIn({
      user,
      password,
      from: "10.0.0.1:5000",
      endpoint: "client",
      ...(isIotdb && { servedBy: "iotdb" as const }),
    });
  return { as, events };
}

it("clients with no user name, or an arbitrary one, keep working in a cluster without users", async () => {
  const { as } = logIns({});
  expect((await as("")).name).toBe("root");
  expect((await as("app", "whatever")).name).toBe("root");
  expect((await as("root", "root", true)).name).toBe("root");
  await expect(as("", "", true)).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  await expect(as("app", "whatever", true)).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
});

it("tells only a client with a deadline to retry while the node catches up", async () => {
  const caughtUp = Promise.withResolvers<void>();
  const metaFreshness = { pending: () => caughtUp.promise, hearsMajority: true };
  const clock: Clock = Object.assign(Object.create(systemClock), {
    setTimer: (_: number, fire: () => void) => systemClock.setTimer(0, fire),
  });
  const cluster = { ...clusterWith(new Access()), metaFreshness };
  const subject = new LogIns({ cluster, clock, passwords: PLAIN, audit: () => undefined, ownerKey: undefined });
  const request = { user: "", password: "", from: "10.0.0.1:5000", endpoint: "http" } as const;
  const patient = subject.logIn(request);
  await expect(subject.logIn({ ...request, hasDeadline: true })).rejects.toMatchObject({ code: "NET_UNREACHABLE" });
  caughtUp.resolve();
  expect((await patient).name).toBe("root");
});

it("user names are checked once a user exists, and all clients once root has a password", async () => {
  const open = logIns({ ann: "pw-a" });
  expect([(await open.as("")).name, (await open.as("ann", "pw-a")).name]).toEqual(["root", "ann"]);
  expect((await open.as("root")).name).toBe("root");
  await expect(open.as("app", "whatever")).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  const closed = logIns({ root: "pw-r" });
  await expect(closed.as("")).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  await expect(closed.as("root", "root")).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  expect((await closed.as("root", "pw-r")).name).toBe("root");
  expect((await closed.as("root", "f00d")).name).toBe("root");
});

it("does not reveal whether a user exists, and audits refused logins", async () => {
  const { as, events } = logIns({ root: "pw-r", ann: "pw-a" });
  const texts = await Promise.all(
    ["ann", "nobody"].map((user) => as(user, "wrong").catch((error: Error) => error.message)),
  );
  expect(texts[0]).toBe(texts[1]);
  expect(events).toEqual(
    ["ann", "nobody"].map((user) => expect.objectContaining({ event: "log-in refused", user }) as AuditEvent),
  );
});

it("audits the logins that a full queue refuses", async () => {
  const { as, events } = logIns({ root: "pw-r" });
  await Promise.allSettled(Array.from({ length: 80 }, (_, i) => as(`user${i}`, "guess")));
  expect(events).toHaveLength(80);
  expect(events.map(({ reason }) => reason)).toContain("too many logins");
});

it("checks a correct password once, however many clients log in with it", async () => {
  let checks = 0;
  const verify: Passwords["verify"] = (password, credential) => {
    checks++;
    return PLAIN.verify(password, credential);
  };
  const passwords = { ...PLAIN, verify };
  const { as } = logIns({ root: "pw-r", ann: "pw-a" }, passwords);
  await Promise.all(Array.from({ length: 100 }, () => as("ann", "pw-a")));
  await as("ann", "pw-a");
  expect(checks).toBe(1);
});

/** A clock that advances only through its timers, which fire immediately. */
function jumpingClock(): Clock {
  let nowMs = 0;
  const setTimer: Clock["setTimer"] = (delayMs, callback) => {
    nowMs += delayMs;
    queueMicrotask(callback);
    return { cancel: () => undefined };
  };
  return { ...systemClock, monotonicMs: () => nowMs, setTimer };
}

it("throttles guesses only for that user on that host", async () => {
  const clock = jumpingClock();
  const queue = new LogInQueue(clock);
  const wrong = async () => false;
  for (let i = 0; i < 3; i++) await queue.check({ machine: "10.0.0.9", user: "ann", mark: "" }, wrong);
  await queue.check({ machine: "10.0.0.1", user: "ann", mark: "" }, async () => true);
  await queue.check({ machine: "10.0.0.9", user: "bob", mark: "" }, async () => true);
  expect(clock.monotonicMs()).toBe(0);
  await queue.check({ machine: "10.0.0.9", user: "ann", mark: "" }, wrong);
  expect(clock.monotonicMs()).toBeGreaterThan(200);
});

it("never delays a login for longer than nodetool waits, however many guesses were made", async () => {
  const clock = jumpingClock();
  const queue = new LogInQueue(clock);
  const waits: number[] = [];
  for (let i = 0; i < 12; i++) {
    const since = clock.monotonicMs();
    await queue.check({ machine: "10.0.0.9", user: "ann", mark: "" }, async () => false);
    waits.push(clock.monotonicMs() - since);
  }
  expect(waits).toEqual([0, 0, 0, 250, 500, 1000, 2000, 4000, 4000, 4000, 4000, 4000]);
});

it("hosts are served round-robin, and a host with too many logins is refused", async () => {
  const queue = new LogInQueue(systemClock);
  const order: string[] = [];
  const slow = (machine: string) => async () => {
    order.push(machine);
    await setImmediate();
    return true;
  };
  const greedy = Array.from({ length: 80 }, (_, i) =>
    queue.check({ machine: "a", user: `u${i}`, mark: "" }, slow("a")).catch(() => "refused"),
  );
  const modest = queue.check({ machine: "b", user: "ann", mark: "" }, slow("b"));
  await modest;
  expect(order.length).toBeLessThan(10);
  expect((await Promise.all(greedy)).filter((outcome) => outcome === "refused")).toHaveLength(14);
});

it("a node that was down checks with the others before it treats anyone as root", async () => {
  const access = new Access();
  let hasLeader = false;
  const catchUpMetaForWrite = async (): Promise<Served> => {
    if (hasLeader) access.execute({ kind: "setCredential", user: "root", credential: "<rootpw>" });
    return hasLeader ? "leader" : "local";
  };
  const logIns = new LogIns({
    cluster: clusterWith(access, catchUpMetaForWrite),
    clock: systemClock,
    passwords: PLAIN,
    audit: () => undefined,
    ownerKey: undefined,
  });
  const nobody = { user: "", password: "", from: "10.0.0.1:5000", endpoint: "client" } as const;
  // no other node responds, and the operator must be able to log in to see that
  expect((await logIns.logIn(nobody)).name).toBe("root");
  hasLeader = true;
  await expect(logIns.logIn(nobody)).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
});

/** A credential as release 0.2.0 creates it. */
function oldCredential(password: string): string {
  const key = scryptSync(password, Buffer.alloc(16, 7), 32, { N: 2 ** 14, r: 8, p: 1 }).toString("base64");
  return `scrypt$16384$8$1$${Buffer.alloc(16, 7).toString("base64")}$${key}`;
}

it("a login upgrades an old credential to the stronger form, and nobody has to log in again", async () => {
  const access = new Access();
  const before = oldCredential("secret");
  access.execute({ kind: "createUser", user: "ann", credential: before });
  const commands: AccessCommand[] = [];
  const coordinator = {
    catchUpMetaForWrite: async (): Promise<Served> => "leader",
    writeMeta: async (_: unknown, command: MetaCommand) => {
      commands.push(command as AccessCommand);
      access.execute(command as AccessCommand);
      return { index: 1, affected: 1 };
    },
  };
  const cluster = { metaState: { access }, time: { nowMs: 0 }, coordinator, metaFreshness: NEVER_AWAY };
  const audit = () => undefined;
  const logIns = new LogIns({ cluster, clock: systemClock, passwords: scryptPasswords, audit, ownerKey: undefined });
  const as = (password: string) => logIns.logIn({ user: "ann", password, from: "10.0.0.1:5000", endpoint: "client" });
  await expect(as("wrong")).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  expect(commands).toEqual([]);
  const early = await as("secret");
  const late = await as("secret");
  expect(access.credentialOf("ann")).toMatch(/^scrypt\$16384\$8\$5\$/);
  const rights = new Rights({ cluster, audit });
  expect([early, late, await as("secret")].map((principal) => rights.isCurrent(principal))).toEqual([true, true, true]);
  expect(commands).toHaveLength(1);
  // A login still in progress elsewhere must not restore a password that was changed meanwhile.
  access.execute({ kind: "setCredential", user: "ann", credential: await scryptPasswords.credentialOf("another") });
  access.execute(commands[0] as AccessCommand);
  await expect(as("secret")).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  expect(rights.isCurrent(late)).toBe(false);
});

it("refuses a password that is replaced while it is checked, since that login could create tokens", async () => {
  const access = new Access();
  access.execute({ kind: "createUser", user: "ann", credential: "<old>" });
  const verify: Passwords["verify"] = (password, credential) => {
    access.execute({ kind: "setCredential", user: "ann", credential: "<new>" });
    return PLAIN.verify(password, credential);
  };
  const subject = new LogIns({
    cluster: clusterWith(access),
    clock: systemClock,
    passwords: { ...PLAIN, verify },
    audit: () => undefined,
    ownerKey: undefined,
  });
  const login = subject.logIn({ user: "ann", password: "old", from: "10.0.0.1:5000", endpoint: "client" });
  await expect(login).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
});
