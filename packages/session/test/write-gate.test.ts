import { asRingtideError, type Clock, Exclusive, type RingtideError, sleep } from "@ringtide/common";
import { World } from "@ringtide/testkit";
import { SEED } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { WriteGate, type WriteProtocol } from "../src/write-gate.ts";

const MIB = 1_048_576;
const WRITE_MS = 50;
const WRITES_PER_SECOND = 1000 / WRITE_MS;

/** A gate in virtual time, in front of a resource that completes one write at a time. */
class Site {
  readonly clock: Clock;
  readonly gate: WriteGate;
  readonly shed = { rejected: 0, abandoned: 0 };
  readonly resource = new Exclusive();
  stalledWrites = 0;
  signsOfOverload = 0;
  executed = 0;
  /** The writes that completed while their senders were waiting. */
  acknowledged = 0;
  readonly #world = new World(SEED);

  constructor() {
    const { clock, random } = this.#world.addMachine("node").start();
    this.clock = clock;
    this.gate = new WriteGate({
      clock,
      random,
      stalledWrites: () => this.stalledWrites,
      onShed: (_, reason, isOverloaded) => {
        this.shed[reason]++;
        if (isOverloaded) this.signsOfOverload++;
      },
    });
  }

  /** Keeps writes of a user waiting, and counts those that complete. */
  backlog(user: string, protocol: WriteProtocol, writeMs = WRITE_MS): { workedMs: number } {
    const done = { workedMs: 0 };
    const send = async (): Promise<void> => {
      while ((await this.write(protocol, 60_000, writeMs, user)) === undefined) done.workedMs += writeMs;
    };
    for (let sender = 0; sender < 2000 / writeMs; sender++) void send();
    return done;
  }

  async run(forMs: number): Promise<void> {
    await this.#world.scheduler.run(this.#world.nowMs + forMs);
  }

  async write(
    protocol: WriteProtocol,
    timeoutMs = 60_000,
    writeMs = WRITE_MS,
    user = "ann",
  ): Promise<RingtideError | undefined> {
    const timeout = new AbortController();
    const timer = this.clock.setTimer(timeoutMs, () => timeout.abort());
    try {
      await this.gate.run({ user, protocol, abandoned: () => timeout.signal }, (MIB * writeMs) / WRITE_MS, () => {
        this.executed++;
        return this.resource.run(() => sleep(this.clock, writeMs));
      });
      if (!timeout.signal.aborted) this.acknowledged++;
      return undefined;
    } catch (error) {
      return asRingtideError(error);
    } finally {
      timer.cancel();
    }
  }

  /** Starts a write that waits for a leader or for the commit delay. */
  stall(bytes: number, forMs: number): Promise<void> {
    return this.gate.run({ user: "ann", protocol: "line" }, bytes, async () => {
      this.stalledWrites++;
      await sleep(this.clock, forMs);
      this.stalledWrites--;
    });
  }

  /** Starts writes at a multiple of the capacity. */
  async offer(
    protocol: WriteProtocol,
    factor: number,
    seconds: number,
    timeoutMs: number,
    userOf = (): string => "ann",
  ): Promise<void> {
    for (let step = 0; step < 5 * seconds; step++) {
      for (let i = 0; i < (factor * WRITES_PER_SECOND) / 5; i++)
        void this.write(protocol, timeoutMs, WRITE_MS, userOf());
      await this.run(200);
    }
  }
}

it.each([
  ["line", 2, 5000],
  ["line", 10, 5000],
  ["line", 2, 2500],
  ["client", 10, 5000],
  ["iotdb", 2, 5000],
  ["iotdb", 10, 5000],
  ["sync", 10, 5000],
] as const)(
  "keeps its rate for %s at %d times the capacity and a timeout of %d ms",
  async (protocol, factor, timeoutMs) => {
    const site = new Site();
    await site.offer(protocol, factor, 20, timeoutMs);
    expect(site.acknowledged).toBeGreaterThan(0.8 * 20 * WRITES_PER_SECOND);
    await site.run(5000);
    expect(site.gate.waitingCount).toBe(0);
    expect(site.executed + site.shed.rejected + site.shed.abandoned).toBe(factor * 20 * WRITES_PER_SECOND);
    expect(site.shed.rejected > 0).toBe(protocol === "line" || protocol === "client");
    expect(site.signsOfOverload).toBeGreaterThan(0);
  },
);

it("rejects at once while it is overloaded, and spreads the retries", async () => {
  const site = new Site();
  await site.offer("line", 10, 4, 5000);
  expect(() => site.gate.check({ user: "ann", protocol: "line" })).toThrow("faster than it can commit");
  const errors = await Promise.all(Array.from({ length: 50 }, () => site.write("line")));
  const seconds = errors.map((error) => Math.round(Number(error?.details["retryAfterMs"]) / 1000));
  expect(new Set(seconds).size).toBeGreaterThan(10);
  expect(seconds.filter((each) => !(each >= 1 && each <= 19))).toEqual([]);
});

it("recovers from overload although some devices never wait for a response", async () => {
  const site = new Site();
  // Like an HTTP request, such a device counts as gone only while the queue is overloaded.
  const abandoned = (isOverloaded: boolean): AbortSignal =>
    isOverloaded ? AbortSignal.abort() : new AbortController().signal;
  const failuresOfRound = async (): Promise<number> => {
    const write = (): Promise<void> =>
      site.gate.run({ user: "ann", protocol: "line", abandoned }, 100, () => sleep(site.clock, 10));
    const results = Promise.allSettled(Array.from({ length: 200 }, write));
    await site.run(1000);
    return (await results).filter(({ status }) => status === "rejected").length;
  };
  await site.offer("line", 10, 4, 5000);
  for (let second = 0; second < 30; second++) await failuresOfRound();
  expect(await failuresOfRound()).toBe(0);
});

it("lets the workers of a bulk loader wait", async () => {
  const site = new Site();
  for (let worker = 0; worker < 64; worker++) void site.write("line", 60_000, 200);
  await site.run(15_000);
  expect(site.acknowledged).toBe(64);
});

it("rejects none of many senders during a short stall", async () => {
  const site = new Site();
  void site.resource.run(() => sleep(site.clock, 2000));
  for (let sender = 0; sender < 600; sender++) void site.write("line", 5000, 1);
  await site.run(4000);
  expect(site.acknowledged).toBe(600);
});

it.each([
  ["at once if they wait for a leader", true, 100],
  ["after a while otherwise", false, 5500],
])("admits writes beside stuck ones %s", async (_, isStalled, withinMs) => {
  const site = new Site();
  site.stalledWrites = isStalled ? 6 : 0;
  for (let i = 0; i < 6; i++)
    void site.gate.run({ user: "ann", protocol: "line" }, MIB, () => sleep(site.clock, 30_000));
  void site.write("line");
  await site.run(withinMs);
  expect(site.acknowledged).toBe(1);
});

it.each([1, 200])("keeps its rate under overload while %d writes are stalled", async (count) => {
  const site = new Site();
  for (let i = 0; i < count; i++) void site.stall(100, 30_000);
  await site.offer("line", 10, 20, 5000);
  expect(site.acknowledged).toBeGreaterThan(0.8 * 20 * WRITES_PER_SECOND);
});

it("admits the small writes of many senders within one commit delay", async () => {
  const site = new Site();
  for (let i = 0; i < 3000; i++) void site.stall(100, 1000);
  await site.run(500);
  expect(site.stalledWrites).toBe(3000);
});

it("accepts bursts again as soon as an overload has ended", async () => {
  const site = new Site();
  await site.offer("line", 10, 6, 5000);
  await site.run(3500);
  const { rejected } = site.shed;
  for (let burst = 0; burst < 5; burst++) {
    for (let i = 0; i < 20; i++) void site.write("line");
    await site.run(4000);
  }
  expect(site.shed.rejected).toBe(rejected);
});

it("does not take one sender that gives up for overload", async () => {
  const site = new Site();
  for (let i = 0; i < 40; i++) void site.write("line");
  void site.write("line", 600);
  await site.run(3000);
  expect(site).toMatchObject({ shed: { abandoned: 1 }, signsOfOverload: 0 });
});

it("does not take waits for memory on an idle node for overload", async () => {
  const site = new Site();
  const progress = { waitedMs: 0, isContinued: false };
  const wait = (): Promise<void> =>
    site.gate.waitFor({ user: "ann", protocol: "line" }, MIB, sleep(site.clock, 8000), progress);
  void Promise.allSettled(Array.from({ length: 100 }, wait));
  await site.offer("line", 0.25, 9, 5000);
  expect(site.shed.rejected).toBe(0);
});

it("serves one protocol beside the backlog of another", async () => {
  const site = new Site();
  for (let i = 0; i < 500; i++) void site.write("iotdb");
  const writes = Array.from({ length: 10 }, () => site.write("mqtt", 2000));
  await site.run(4000);
  expect(await Promise.all(writes)).toEqual(Array(10).fill(undefined));
});

it("applies its time limit to requests that wait for memory", async () => {
  const site = new Site();
  void site.write("line", 60_000, 3000);
  const progress = { waitedMs: 2000, isContinued: false };
  const wait = (): Promise<void> =>
    site.gate.waitFor({ user: "ann", protocol: "line" }, MIB, sleep(site.clock, 2000), progress);
  const waits = Promise.allSettled(Array.from({ length: 100 }, wait));
  await site.run(3000);
  expect(await waits).toMatchObject(Array(100).fill({ reason: { code: "OVERLOADED" } }));
});

it("does not reject a received write because others wait for memory", async () => {
  const site = new Site();
  await site.offer("line", 10, 6, 5000);
  const progress = { waitedMs: 0, isContinued: false };
  const wait = (): Promise<void> =>
    site.gate.waitFor({ user: "ann", protocol: "line" }, MIB, sleep(site.clock, 2000), progress);
  void Promise.allSettled(Array.from({ length: 100 }, wait));
  await site.run(1000);
  expect(() => site.gate.check({ user: "ann", protocol: "line" })).toThrow("faster than it can commit");
  const write = site.write("line");
  await site.run(2000);
  expect(await write).toBeUndefined();
});

it("queues only inserts, and fails them when the node stops", async () => {
  const site = new Site();
  void site.write("sql");
  const statements = ["SELECT insert FROM root.a", `/* ${"a".repeat(5000)} */ -- b\n Insert INTO root.a(s) VALUES (1)`];
  const results = statements.map((sql) =>
    site.gate.runSql({ user: "ann", protocol: "sql" }, [sql], async () => "done"),
  );
  site.gate.close();
  expect(await Promise.allSettled(results)).toMatchObject([{ value: "done" }, { reason: { code: "SHUTTING_DOWN" } }]);
});

it.each(["line", "sql", "rest", "client", "iotdb", "mqtt", "sync"] as const)(
  "acknowledges every write of a small writer beside another user's flood by %s",
  async (protocol) => {
    const site = new Site();
    const small: Promise<unknown>[] = [];
    const write = async (): Promise<unknown> => {
      const sinceMs = site.clock.monotonicMs();
      site.gate.check({ user: "bob", protocol });
      return (await site.write(protocol, 5000, 1, "bob")) ?? site.clock.monotonicMs() - sinceMs < 2000;
    };
    for (let second = 0; second < 10; second++) {
      for (let i = 0; i < 20; i++) small.push(write().catch(asRingtideError));
      await site.offer(protocol, 10, 1, 5000);
    }
    await site.run(6000);
    expect(site.signsOfOverload).toBeGreaterThan(0);
    expect(await Promise.all(small)).toEqual(Array(200).fill(true));
  },
);

it("gives users equal shares, whatever their protocols and the sizes of their writes", async () => {
  const site = new Site();
  const ann = (["iotdb", "mqtt", "sync"] as const).map((protocol) => site.backlog("ann", protocol));
  const bob = site.backlog("bob", "iotdb", 20);
  await site.run(20_000);
  expect(bob.workedMs / 20_000).toBeCloseTo(1 / 2, 1);
  for (const { workedMs } of ann) expect(workedMs / 20_000).toBeCloseTo(1 / 6, 1);
});

it("gives a user no credit for the time in which it was idle", async () => {
  const site = new Site();
  const ann = site.backlog("ann", "iotdb");
  void site.write("iotdb", 60_000, WRITE_MS, "bob");
  await site.run(20_000);
  ann.workedMs = 0;
  const bob = site.backlog("bob", "iotdb");
  await site.run(10_000);
  expect(bob.workedMs).toBeGreaterThan(4000);
  expect(ann.workedMs).toBeGreaterThan(4500);
});

it("lets the workers of a bulk loader wait beside the many senders of another user", async () => {
  const site = new Site();
  const loader = Array.from({ length: 32 }, () => site.write("line", 60_000, 200, "bob"));
  await site.offer("line", 10, 20, 5000);
  expect(await Promise.all(loader)).toEqual(Array(32).fill(undefined));
});

it.each([
  ["line", 20],
  ["line", 500],
  ["iotdb", 20],
  ["iotdb", 500],
  ["iotdb", 4000],
] as const)("keeps its rate for %s if the overload comes from %d users", async (protocol, users) => {
  const site = new Site();
  let writes = 0;
  await site.offer(protocol, 10, 20, 5000, () => `device${writes++ % users}`);
  expect(site.acknowledged).toBeGreaterThan(0.8 * 20 * WRITES_PER_SECOND);
});

it("keeps serving another protocol while a fleet with a user per device overloads the node", async () => {
  const site = new Site();
  const device = async (user: string): Promise<void> => {
    while ((await site.write("mqtt", 60_000, 5, user)) === undefined);
  };
  for (let i = 0; i < 1000; i++) void device(`device${i}`);
  const bob = site.backlog("bob", "iotdb");
  await site.run(10_000);
  expect(bob.workedMs).toBeGreaterThan(5 * WRITE_MS);
});
