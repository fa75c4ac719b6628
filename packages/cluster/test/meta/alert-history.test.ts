import { utf8Text } from "@ringtide/common";
import { EntryKind } from "@ringtide/raft";
import { expect, it } from "vitest";
import { AlertHistory, type EpisodeRecord } from "../../src/meta/alert-history.ts";
import { encodeMetaCommand, type MetaCommand } from "../../src/meta/command.ts";
import { MetaState } from "../../src/meta/state.ts";

const rule = (name: string, created = 1, sql = "…") => ({
  order: { name, sql, dialect: "ringtide", zone: "UTC", user: "root", created: String(created) },
});

function episodes(count: number, key = "d"): EpisodeRecord[] {
  return Array.from({ length: count }, (_, i) => ({
    key,
    labels: {},
    values: {},
    startsAt: String(i),
    end: { at: String(i + 1), reason: "resolved" },
    delivery: "delivered",
  }));
}

it("evicts the oldest episodes of a rule, and counts them", () => {
  const history = new AlertHistory();
  history.add(rule("a"), episodes(1002), []);
  expect(history.store()).toEqual({
    rules: [{ ...rule("a"), episodes: episodes(1002).slice(2), evicted: { episodes: 2, until: "2" } }],
  });
});

it.each([
  { load: "many episodes", rules: 8, added: episodes(1000), ruleOf: (i: number) => rule(`r${i}`) },
  { load: "large episodes", rules: 8, added: episodes(30, "é".repeat(10_000)), ruleOf: (i: number) => rule(`r${i}`) },
  { load: "long rules", rules: 60, added: episodes(1), ruleOf: (i: number) => rule(`r${i}`, 1, "x".repeat(40_000)) },
  { load: "a recreated rule", rules: 150, added: episodes(1), ruleOf: (i: number) => rule("r", i) },
])("stays bounded with $load, keeps a quiet rule, and continues from a snapshot", ({ rules, added, ruleOf }) => {
  const history = new AlertHistory();
  history.add(rule("quiet"), episodes(3), []);
  let restored: AlertHistory | undefined;
  for (let i = 0; i < rules; i++) {
    if (i === rules - 2) restored = new AlertHistory(JSON.parse(JSON.stringify(history.store())));
    for (const one of [history, restored]) one?.add(ruleOf(i), added, [ruleOf(i)]);
  }
  const stored = history.store() ?? { rules: [] };
  const kept = stored.rules.flatMap((one) => one.episodes).length;
  const evicted = [stored, ...stored.rules].reduce((sum, one) => sum + (one.evicted?.episodes ?? 0), 0);
  expect(stored.rules[0]).toEqual({ ...rule("quiet"), episodes: episodes(3) });
  expect(kept + evicted).toBe(3 + rules * added.length);
  expect(kept).toBeLessThanOrEqual(5000);
  expect(stored.rules.length).toBeLessThanOrEqual(101);
  expect(Buffer.byteLength(JSON.stringify(stored))).toBeLessThan(2.01 * 1024 * 1024);
  expect(JSON.stringify(restored?.store())).toBe(JSON.stringify(stored));
});

it("adds nothing to the meta state before cluster version 6, and is part of its snapshots afterward", () => {
  const formation = {
    clusterUuid: "c",
    clusterName: "test",
    replicas: 1,
    groupsPerHeader: 1,
    precision: "ms",
    members: [{ id: 1, uuid: "u", addresses: { host: "a", metaPort: 1, dataPort: 2, clientPort: 3 } }],
    slotStrategy: { name: "device-hash", slotCount: 1, salt: 1 },
  } as const;
  const state = new MetaState(formation, undefined);
  const apply = (command: MetaCommand) => {
    const entry = { index: state.appliedIndex + 1, term: 1, kind: EntryKind.PHYSICAL_PLAN, session: 0, sequence: 0 };
    expect(state.apply({ ...entry, payload: encodeMetaCommand(undefined, command) })).toMatchObject({ ok: true });
  };
  const change = { kind: "changeAlert", place: 0, attempt: 1 } as const;
  const deliver = (key: string) =>
    apply({ ...change, change: { kind: "delivered", messages: [{ key, startsAt: "0", isResolved: true }] } });
  apply({ kind: "setClusterVersion", version: 5 });
  apply({ kind: "createAlert", ...rule("a"), salt: "", receiver: "ops", labels: {} });
  apply({
    ...change,
    change: { kind: "evaluated", revision: 0, fired: [...episodes(1, "early"), ...episodes(1, "late")], resolved: [] },
  });
  apply({ kind: "dropAlert", name: "a", at: "5" });
  deliver("early");
  expect(utf8Text(state.encode(new Uint8Array(0)))).not.toMatch(/alertHistory|early/);
  apply({ kind: "setClusterVersion", version: 6 });
  deliver("late");
  const { alertHistory } = new MetaState(formation, state.encode(new Uint8Array(0)));
  expect(alertHistory?.rules).toMatchObject([{ episodes: [{ key: "late", end: { at: "5", reason: "dropped" } }] }]);
});
