import type { Clock } from "@ringtide/common";
import { describe, expect, it } from "vitest";
import { QueryGate, type QueryOwner, type QueryPlace } from "../src/query-gate.ts";

const KIB = 1024;
/**
 * Two queries may execute concurrently, as long as resting queries leave memory for two. A few queries with empty
 * statements can wait.
 */
const LIMITS = { maxWorking: 2, queryMemoryBytes: 1000 * KIB, allMemoryBytes: 2999 * KIB };
const { signal } = new AbortController();
const sessionOf = (name: string, running = 1): QueryOwner => ({ principal: { name }, running });
const someone = sessionOf("ann");

/** Records what happens to queries that ask to enter, by name. */
class Callers {
  nowMs = 0;
  readonly #clock: Clock = {
    monotonicMs: () => this.nowMs,
    wallMs: () => 0,
    endOfTurn: queueMicrotask,
    nextTurn: queueMicrotask,
    shouldYield: () => false,
    setTimer: () => ({ cancel: () => undefined }),
  };
  readonly gate: QueryGate;
  readonly places = new Map<string, QueryPlace>();
  readonly refused = new Map<string, unknown>();
  /** The queries that were admitted or resumed, in order. */
  readonly turns: string[] = [];

  constructor(limits = LIMITS) {
    this.gate = new QueryGate({ ...limits, clock: this.#clock });
  }

  /** Each query has a session of its own, as over HTTP. Its user is the name without the digits. */
  async ask(...names: readonly string[]): Promise<void> {
    for (const name of names) await this.enter(name, { owner: sessionOf(name.replace(/\d+$/, "")) });
  }

  get working(): readonly string[] {
    return [...this.places].filter(([, { state }]) => state === "works").map(([name]) => name);
  }

  async enter(name: string, { given = signal, owner = someone, statement = "" } = {}): Promise<void> {
    this.gate.enter(owner, statement, given).then(
      (place) => {
        this.places.set(name, place);
        this.turns.push(name);
      },
      (error: unknown) => this.refused.set(name, error),
    );
    await settled();
  }

  place(name: string): QueryPlace {
    const place = this.places.get(name);
    if (place === undefined) throw new Error(`${name} did not enter`);
    return place;
  }

  async leave(name: string): Promise<void> {
    this.gate.leave(this.place(name));
    await settled();
  }
}

/** Resolves when everything has happened that needs no further event. */
function settled(): Promise<void> {
  return new Promise((done) => setImmediate(done));
}

describe("the query gate", () => {
  it("admits a limited number, while the others wait in order", async () => {
    const callers = new Callers();
    for (let i = 0; i < 5; i++) await callers.enter(`${i}`);
    expect([...callers.places.keys()]).toEqual(["0", "1"]);
    await callers.leave("1");
    await callers.leave("1");
    expect([...callers.places.keys()]).toEqual(["0", "1", "2"]);
  });

  it("serves sessions round-robin, however many queries each has", async () => {
    const callers = new Callers();
    const [many, few] = [sessionOf("ann", 6), sessionOf("ann", 2)];
    for (let i = 0; i < 6; i++) await callers.enter(`many${i}`, { owner: many });
    for (let i = 0; i < 2; i++) await callers.enter(`few${i}`, { owner: few });
    for (const name of ["many0", "many1", "many2", "few0", "many3", "few1"]) await callers.leave(name);
    expect(callers.turns.slice(2)).toEqual(["many2", "few0", "many3", "few1", "many4", "many5"]);
  });

  it("rejects a query immediately if too many are waiting, and says when half of those will have started", async () => {
    const callers = new Callers();
    const statement = "x".repeat(5 * KIB);
    for (const name of ["a", "b", "c", "d", "e"]) await callers.enter(name, { statement });
    expect(callers.refused.get("e")).toMatchObject({ code: "OVERLOADED", details: { retryAfterMs: 1000 } });
    for (let i = 0; i < 100; i++) {
      callers.nowMs += 3000;
      const [working = ""] = [...callers.places].find(([, place]) => place.state === "works") ?? [];
      await callers.leave(working);
      await callers.enter(`next${i}`, { statement });
    }
    await callers.enter("f", { statement });
    const { details } = callers.refused.get("f") as { details: { retryAfterMs: number } };
    expect(details.retryAfterMs).toBeGreaterThan(2500);
    expect(details.retryAfterMs).toBeLessThan(3500);
  });

  it("accepts at most 1,000 queries per session, so that its connection can still cancel", async () => {
    const callers = new Callers();
    await callers.enter("last", { owner: sessionOf("ann", 1000) });
    await callers.enter("more", { owner: sessionOf("ann", 1001) });
    expect(callers.places.has("last")).toBe(true);
    expect(callers.refused.get("more")).toMatchObject({ code: "OVERLOADED", details: { retryAfterMs: 1000 } });
  });

  it("resumes started queries first, and admits a new one after every eight of them", async () => {
    const callers = new Callers();
    const readers = Array.from({ length: 10 }, (_, i) => `reader${i}`);
    for (const name of readers) {
      await callers.enter(name);
      callers.gate.rest(callers.place(name), 0);
    }
    for (const name of ["a", "b", "new"]) await callers.enter(name);
    for (const name of readers)
      void callers.gate.resume(callers.place(name), signal).then(() => callers.turns.push(name));
    const order = [...readers.slice(0, 8), "new", ...readers.slice(8)];
    for (const name of ["a", ...order]) await callers.leave(name);
    expect(callers.turns.slice(12)).toEqual(order);
  });

  it("admits others while a query waits for its client; that query then waits for a slot again", async () => {
    const callers = new Callers();
    for (const name of ["a", "b", "c"]) await callers.enter(name);
    callers.gate.rest(callers.place("a"), 10 * KIB);
    await settled();
    expect([...callers.places.keys()]).toEqual(["a", "b", "c"]);
    const resumed = callers.gate.resume(callers.place("a"), signal);
    await callers.enter("d");
    expect(callers.place("a").state).toBe("rests");
    callers.gate.leave(callers.place("b"));
    await resumed;
    expect(callers.place("a").state).toBe("works");
    expect(callers.places.has("d")).toBe(false);
  });

  it("admits fewer while resting queries hold much memory, but always one; rejects new ones when they hold all of it", async () => {
    const callers = new Callers();
    await callers.enter("a");
    callers.gate.rest(callers.place("a"), 1000 * KIB);
    for (const name of ["b", "c"]) await callers.enter(name);
    expect([...callers.places.keys()]).toEqual(["a", "b"]);
    callers.gate.rest(callers.place("b"), 2500 * KIB);
    await settled();
    expect([...callers.places.keys()]).toEqual(["a", "b", "c"]);
    await callers.enter("d");
    expect(callers.refused.get("d")).toMatchObject({ code: "OVERLOADED" });
    callers.gate.leave(callers.place("c"));
    await callers.gate.resume(callers.place("a"), signal);
    callers.gate.leave(callers.place("a"));
    await callers.enter("e");
    expect(callers.places.has("e")).toBe(true);
  });

  it("forgets queries that are aborted while they wait", async () => {
    const callers = new Callers();
    for (const name of ["a", "b"]) await callers.enter(name);
    const abort = new AbortController();
    const reason = new Error("enough");
    await callers.enter("c", { given: abort.signal });
    await callers.enter("d");
    // A query does the same: it releases what it has in the same event.
    abort.signal.addEventListener("abort", () => callers.gate.leave(callers.place("a")));
    abort.abort(reason);
    await settled();
    expect(callers.refused.get("c")).toBe(reason);
    expect([...callers.places.keys()]).toEqual(["a", "b", "d"]);
  });
});

describe("the query gate with several users", () => {
  const FOUR_SLOTS = { maxWorking: 16, queryMemoryBytes: 2000 * KIB, allMemoryBytes: 8999 * KIB };
  const panels = (count: number): readonly string[] => Array.from({ length: count }, (_, i) => `ann${i}`);

  it.each([4, 40])("starts a query at once beside %d of another user, and has only one such slot", async (count) => {
    const callers = new Callers(FOUR_SLOTS);
    await callers.ask(...panels(count), "bob0", "bob1", "cat0");
    expect(callers.working).toEqual([...panels(4), "bob0"]);
    await callers.leave("bob0");
    await callers.leave("bob1");
    expect(callers.working).toEqual([...panels(4), "cat0"]);
    await callers.leave("cat0");
    expect(callers.working).toEqual(panels(4));
  });

  it("gives a free slot to the user with the fewest", async () => {
    const callers = new Callers(FOUR_SLOTS);
    await callers.ask(...panels(10), "bob0", "bob1", "bob2");
    for (const name of ["ann0", "ann1"]) await callers.leave(name);
    expect(callers.working).toEqual(["ann2", "ann3", "bob0", "bob1"]);
    await callers.leave("ann2");
    await callers.leave("bob0");
    expect(callers.working).toEqual(["ann3", "bob1", "ann4", "bob2"]);
  });

  it("serves users with equally few in turn", async () => {
    const callers = new Callers({ ...LIMITS, maxWorking: 1 });
    await callers.ask("ann0", "bob0", "ann1", "ann2", "bob1", "bob2", "cat0", "cat1");
    for (let i = 0; i < 4; i++) await callers.leave(callers.working[0] as string);
    expect(callers.turns).toEqual(["ann0", "bob0", "ann1", "bob1", "cat0", "ann2"]);
  });

  it("lets a query resume in the spare slot", async () => {
    const callers = new Callers(FOUR_SLOTS);
    await callers.ask("bob0");
    callers.gate.rest(callers.place("bob0"), KIB);
    await callers.ask(...panels(10));
    void callers.gate.resume(callers.place("bob0"), signal);
    expect(callers.working).toEqual(["bob0", ...panels(4)]);
  });

  it("keeps the spare slot when the user who once took it has filled the other slots and the memory", async () => {
    const callers = new Callers(FOUR_SLOTS);
    const earlier = ["cat0", "cat1", "cat2", "cat3"];
    await callers.ask(...earlier, ...panels(4));
    for (const name of earlier) await callers.leave(name);
    callers.gate.rest(callers.place("ann3"), 30_000 * KIB);
    await callers.ask("bob0", "cat4");
    expect(callers.working).toEqual([...panels(3), "bob0"]);
  });

  it("refuses only the user who has filled the queue", async () => {
    const callers = new Callers(FOUR_SLOTS);
    await callers.ask(...panels(100));
    expect(callers.refused.get("ann99")).toMatchObject({ message: expect.stringContaining("70 of them for user ann") });
    await callers.ask("bob0", "bob1", "bob2", "ann100");
    expect([...callers.refused.keys()].filter((name) => name.startsWith("bob"))).toEqual([]);
    expect(callers.refused.has("ann100")).toBe(true);
    await callers.ask(...Array.from({ length: 100 }, (_, i) => `cat${i}`));
    expect(callers.refused.get("cat99")).toMatchObject({ message: expect.stringContaining("87 are waiting") });
  });

  it("refuses only the user whose unread results fill the memory, and keeps the spare slot", async () => {
    const callers = new Callers(FOUR_SLOTS);
    await callers.ask(...panels(4));
    callers.gate.rest(callers.place("ann0"), 30_000 * KIB);
    await callers.ask("ann4", "bob0", "cat0");
    expect([...callers.refused.keys()]).toEqual(["ann4"]);
    expect(callers.working).toEqual(["ann1", "ann2", "ann3", "bob0"]);
    callers.gate.rest(callers.place("bob0"), KIB);
    expect(["ann", "bob"].map((user) => callers.gate.isCrowdedBy(sessionOf(user)))).toEqual([true, false]);
  });
});
