import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { Access } from "../../src/meta/access.ts";
import type { AlertChange } from "../../src/meta/alerts.ts";
import {
  CONTINUOUS_COMMAND,
  type ContinuousCommand,
  type ReplaceAlertCommand,
} from "../../src/meta/continuous-command.ts";
import { ContinuousQueries } from "../../src/meta/continuous-queries.ts";

/** Rule number `place` begins with the attempt `place + 1`. */
function withRules(
  count: number,
  userOf = (place: number): string => `user${place}`,
  supports = (_feature: string): boolean => true,
) {
  const access = new Access();
  const queries = new ContinuousQueries(access, supports);
  const accepts = (command: ContinuousCommand): boolean => {
    const outcome = queries.execute(v.parse(CONTINUOUS_COMMAND, { ...command }));
    return outcome.ok && outcome.affected > 0;
  };
  for (let place = 0; place < count; place++) {
    const user = userOf(place);
    access.execute({ kind: "createUser", user, credential: "salt" });
    const order = { name: `r${place}`, sql: "…", dialect: "ringtide", zone: "UTC", user, created: "1" };
    accepts({ kind: "createAlert", order, salt: "salt", receiver: "ops", labels: {} });
  }
  const change = (change: AlertChange, place = 0) =>
    accepts({ kind: "changeAlert", place, attempt: place + 1, change });
  return { queries, accepts, change };
}

function firing(revision: number, keys: readonly string[], startsAt = "10"): AlertChange {
  return {
    kind: "evaluated",
    revision,
    fired: keys.map((key) => ({ key, labels: {}, values: {}, startsAt })),
    resolved: [],
  };
}

/** Replaces a rule of `withRules` for the first time. */
function replacing(place: number, user: string, fields: Partial<ReplaceAlertCommand> = {}): ReplaceAlertCommand {
  const order = { name: `r${place}`, sql: "new", dialect: "ringtide", zone: "UTC", user, created: "30" };
  return {
    kind: "replaceAlert",
    order,
    salt: "salt",
    receiver: "ops",
    labels: {},
    created: "1",
    part: "condition",
    ...fields,
  };
}

function devices(length: number): readonly string[] {
  return Array.from({ length }, (_, i) => `d${i}`);
}

describe("the ended pauses of a rule", () => {
  const pause = (from: number, until: number, key?: string): ContinuousCommand => ({
    kind: "pauseAlert",
    name: "r0",
    created: "1",
    pause: { ...(key && { instance: { key, text: key } }), from: String(from), until: String(until) },
  });
  const resume = (at: number): ContinuousCommand => ({ kind: "resumeAlert", name: "r0", created: "1", at: String(at) });

  it("have the times for which they lasted, however they ended", () => {
    const { queries, accepts, change } = withRules(1);
    for (const command of [pause(10, 100), pause(20, 200), resume(30), pause(40, 50), pause(60, 70)]) accepts(command);
    change({ kind: "evaluated", revision: 0, fired: [], resolved: [], at: "80" });
    accepts(pause(1000, 2000));
    // The clocks were set back.
    change({ kind: "expired", pauses: [{ from: "1000", until: "2000" }], at: "90" });
    expect(queries.rules[0]?.alert.endedPauses).toEqual([
      { from: "10", until: "30" },
      { from: "40", until: "50" },
      { from: "60", until: "70" },
    ]);
  });

  it("are limited to the newest", () => {
    const { queries, accepts } = withRules(1);
    for (let i = 0; i < 100; i++) {
      accepts(pause(10 * i, 10_000, "d".repeat(500)));
      accepts(resume(10 * i + 5));
    }
    const { endedPauses = [] } = queries.rules[0]?.alert ?? {};
    expect(JSON.stringify(endedPauses).length).toBeLessThan(33 * 1024);
    expect(endedPauses.at(-1)).toMatchObject({ from: "990", until: "995" });
  });

  it("are not kept before cluster version 7, whose nodes would not all have them", () => {
    const { queries, accepts, change } = withRules(1, undefined, (feature) => feature !== "alertChanges");
    accepts(pause(10, 20));
    change({ kind: "evaluated", revision: 0, fired: [], resolved: [], at: "30" });
    expect(Object.keys(queries.rules[0]?.alert ?? {}).filter((key) => /pauses/i.test(key))).toEqual([]);
  });
});

describe("alert rules in the meta state", () => {
  it("refuse a delayed change, and any change by an earlier attempt", () => {
    const { queries, accepts, change } = withRules(1);
    expect(change(firing(0, ["a"]))).toBe(true);
    expect(change(firing(0, ["b"]))).toBe(false);
    accepts({ kind: "assignContinuousQueries", assignments: [{ place: 0, before: 1, node: 2 }] });
    expect(change(firing(1, ["b"]))).toBe(false);
    expect(queries.rules[0]?.alert.episodes).toMatchObject([{ key: "a" }]);
  });

  it("refuse a drop that was permitted for another rule with the same name", () => {
    const { accepts } = withRules(1);
    expect(accepts({ kind: "dropAlert", name: "r0", at: "20", created: "0" })).toBe(false);
    expect(accepts({ kind: "dropAlert", name: "r0", at: "20", created: "1" })).toBe(true);
  });

  it("refuse the run and the statements that were in flight when a rule was replaced", () => {
    const { queries, accepts, change } = withRules(1);
    const order = { name: "r0", sql: "new", dialect: "ringtide", zone: "UTC", user: "user0", created: "2" };
    const replace = { kind: "replaceAlert", order, salt: "salt", labels: {}, created: "1", part: "condition" } as const;
    expect(accepts(replace)).toBe(true);
    expect(change(firing(0, ["a"]))).toBe(false);
    expect(accepts(replace)).toBe(false);
    expect(accepts({ kind: "pauseAlert", name: "r0", created: "1", pause: { from: "1", until: "9" } })).toBe(false);
    expect(queries.rules).toMatchObject([{ order, alert: { episodes: [] } }]);
  });

  it("keep an episode for delivery if a late run resolves it after the end of its pause", () => {
    const { queries, accepts, change } = withRules(1);
    accepts({ kind: "pauseAlert", name: "r0", created: "1", pause: { from: "5", until: "20" } });
    change(firing(0, ["a", "b"]));
    queries.restore(JSON.parse(JSON.stringify(queries.store())));
    change({ kind: "evaluated", revision: 1, at: "15", fired: [], resolved: [{ key: "a", at: "15" }] });
    change({ kind: "evaluated", revision: 2, at: "25", fired: [], resolved: [{ key: "b", at: "25" }] });
    expect(queries.rules[0]?.alert.episodes).toEqual([
      { key: "b", labels: {}, values: {}, startsAt: "10", end: { at: "25" } },
    ]);
  });

  it("do not apply the delivery of one episode to the next", () => {
    const { queries, change } = withRules(1);
    change(firing(0, ["a"]));
    change({ kind: "evaluated", revision: 1, fired: [], resolved: [{ key: "a", at: "20" }] });
    change(firing(2, ["a"], "30"));
    for (const isResolved of [false, true, false, true])
      change({ kind: "delivered", messages: [{ key: "a", startsAt: "10", isResolved }] });
    expect(queries.rules[0]?.alert.episodes).toEqual([{ key: "a", labels: {}, values: {}, startsAt: "30" }]);
  });

  it.each([
    { limit: "instances", rules: 10, keys: devices(1000) },
    { limit: "bytes", rules: 8, keys: ["é".repeat(524_000)] },
  ])("limit the $limit of each rule and of all", ({ rules, keys }) => {
    const { accepts, change } = withRules(rules + 1);
    const more = ["x".repeat(10_000)];
    for (let place = 0; place < rules; place++) {
      expect(change(firing(0, keys), place)).toBe(true);
      expect(change(firing(1, more), place)).toBe(false);
    }
    expect(change(firing(0, more), rules)).toBe(false);
    accepts({ kind: "dropAlert", name: "r0", at: "20" });
    change({ kind: "abandoned" });
    expect(change(firing(0, more), rules)).toBe(true);
  });

  it.each([
    { limit: "instances", rules: 5, keys: devices(1000) },
    { limit: "bytes", rules: 4, keys: ["é".repeat(524_000)] },
  ])("leave half of the $limit to other users", ({ rules, keys }) => {
    const { change } = withRules(rules + 2, (place) => (place <= rules ? "anna" : "bert"));
    for (let place = 0; place < rules; place++) expect(change(firing(0, keys), place)).toBe(true);
    expect(change(firing(0, ["x".repeat(10_000)]), rules)).toBe(false);
    expect(change(firing(0, keys), rules + 1)).toBe(true);
  });

  it("refuse a replacement only if its copies or its new owner would exceed the limits", () => {
    const { accepts, change } = withRules(7, (place) => (place < 6 ? "anna" : "bert"));
    for (const [place, count] of [1000, 1000, 1000, 1000, 998, 1, 2].entries())
      change(firing(0, devices(count)), place);
    expect(accepts(replacing(0, "anna", { receiver: "other" }))).toBe(false);
    expect(accepts(replacing(6, "anna"))).toBe(false);
    expect(accepts(replacing(5, "anna", { receiver: "other" }))).toBe(true);
    expect(accepts(replacing(0, "anna"))).toBe(true);
    expect(accepts(replacing(1, "anna", { part: "grouping" }))).toBe(true);
  });

  it("keep their history when a script replaces hundreds of them", () => {
    const { queries, accepts, change } = withRules(201, () => "anna");
    for (let place = 0; place <= 200; place++) {
      change(firing(0, ["a"]), place);
      change({ kind: "evaluated", revision: 1, fired: [], resolved: [{ key: "a", at: "20" }] }, place);
      change({ kind: "delivered", messages: [{ key: "a", startsAt: "10", isResolved: true }] }, place);
      expect(accepts(replacing(place, "anna"))).toBe(true);
    }
    expect(queries.history?.evicted).toBeUndefined();
    expect(queries.history?.rules).toHaveLength(201);
  });

  it("do not pass their history on to another owner", () => {
    const { queries, accepts, change } = withRules(2);
    accepts({ kind: "pauseAlert", name: "r0", created: "1", pause: { from: "5", until: "99" } });
    change(firing(0, ["a"]));
    accepts(replacing(0, "user1", { part: "grouping" }));
    expect(queries.history?.rules).toMatchObject([{ order: { user: "user0" } }]);
  });

  it("count an episode as inherited if it began while the replacement was in flight", () => {
    const { queries, accepts, change } = withRules(1);
    const command = replacing(0, "user0");
    change(firing(0, ["a"], "31"));
    accepts({ ...command, order: { ...command.order, formerPaths: ["root.secret.*"] } });
    expect(queries.rules[0]?.order.inheritedUntil).toBe("31");
  });

  it.each([null, firing(0, ["a"], "soon"), { kind: "delivered", messages: [{}] }])(
    "reject the malformed change %j",
    (change) => {
      expect(v.is(CONTINUOUS_COMMAND, { kind: "changeAlert", place: 0, attempt: 1, change })).toBe(false);
    },
  );
});
