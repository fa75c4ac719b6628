import { FOREVER_MS, utf8Text } from "@ringtide/common";
import { EntryKind } from "@ringtide/raft";
import { expect, it } from "vitest";
import { encodeMetaCommand, type MetaCommand } from "../../src/meta/command.ts";
import { RestoredMeta } from "../../src/meta/restored-meta.ts";
import { MetaState } from "../../src/meta/state.ts";

const HOUR_MS = 3_600_000;

function hall() {
  const addresses = { host: "a", metaPort: 1, dataPort: 2, clientPort: 3 };
  const state = new MetaState(
    {
      ...({ clusterUuid: "c", clusterName: "test", replicas: 1, groupsPerHeader: 1, precision: "ms" } as const),
      members: [{ id: 1, uuid: "u", addresses }],
      slotStrategy: { name: "device-hash", slotCount: 1, salt: 1 },
    },
    undefined,
  );
  const apply = (command: MetaCommand) => {
    const payload = encodeMetaCommand(undefined, command);
    const entry = { index: state.appliedIndex + 1, term: 1, kind: EntryKind.PHYSICAL_PLAN, session: 0, sequence: 0 };
    return state.apply({ ...entry, payload });
  };
  for (const path of ["root.hall.one", "root.hall.two", "root.hallway"]) apply({ kind: "createStorageGroup", path });
  return { state, apply };
}

const ofHall = { kind: "setTtl", path: "root.hall", ttlMs: HOUR_MS } as const;

it("a TTL applies to all storage groups at and below its path, until it is unset", () => {
  const { state, apply } = hall();
  expect(apply({ ...ofHall, reachesBelow: true })).toEqual({ ok: true, affected: 2 });
  expect(state.ttls).toEqual(["root.hall.one", "root.hall.two"].map((path) => ({ path, ttlMs: HOUR_MS })));
  expect(apply({ kind: "setTtl", path: "root.hall.two", reachesBelow: true })).toEqual({ ok: true, affected: 1 });
  expect(state.ttls).toEqual([{ path: "root.hall.one", ttlMs: HOUR_MS }]);
  expect(apply({ kind: "setTtl", path: "root", reachesBelow: true })).toEqual({ ok: true, affected: 3 });
  expect(state.ttls).toEqual([]);
});

it("commands of releases without reachesBelow keep their meaning", () => {
  const { state, apply } = hall();
  expect(apply(ofHall)).toMatchObject({ ok: false, code: "STORAGE_GROUP_NOT_FOUND" });
  expect(apply({ ...ofHall, path: "root.hall.one" })).toEqual({ ok: true, affected: 1 });
  expect(state.ttls).toEqual([{ path: "root.hall.one", ttlMs: HOUR_MS }]);
});

it("a path without storage groups is refused", () => {
  const { apply } = hall();
  const refused = { ok: false, code: "STORAGE_GROUP_NOT_FOUND" };
  for (const path of ["root.cellar", "root.hall.one.door", "root.hal"])
    expect(apply({ ...ofHall, path, reachesBelow: true })).toMatchObject(refused);
});

const newDatabase = { kind: "setPolicy", isDefault: true, scope: "database", expected: "missing" } as const;

it("a retention policy gets default_ttl unless it has a duration, and INF overrides an inherited TTL", () => {
  const { state, apply } = hall();
  apply({ kind: "setTtlOfPath", path: "root", reach: "below", ttlMs: 2 * HOUR_MS });
  apply({ ...newDatabase, path: "root.a", defaultTtlMs: HOUR_MS });
  apply({ ...newDatabase, path: "root.b", defaultTtlMs: HOUR_MS, ttlMs: FOREVER_MS });
  expect(state.policies.find("a")?.policies).toMatchObject([{ ttlMs: HOUR_MS }]);
  expect(state.policies.find("b")?.policies).toMatchObject([{ ttlMs: undefined }]);
});

it("a backup keeps dashboards", () => {
  const { state, apply } = hall();
  const dashboard = { name: "Hall", range: { lastMs: HOUR_MS }, panels: [] };
  apply({ kind: "saveDashboard", id: "a", revision: 0, user: "root", atMs: 1, dashboard });
  const backup = new RestoredMeta(utf8Text(state.encode(new Uint8Array(0))));
  const { dashboards } = new MetaState(state.formation, backup.encode(new Uint8Array(0)));
  expect(dashboards.list).toMatchObject([{ id: "a", revision: 1, dashboard }]);
});

it("a backup keeps retention policies, their default, and a database without policies", () => {
  const { state, apply } = hall();
  apply({ ...newDatabase, path: "root.z/raw", ttlMs: HOUR_MS, replication: 2 });
  apply({ ...newDatabase, path: "root.a" });
  apply({ kind: "deleteStorageGroups", paths: ["root.a"], owner: { database: "a", policy: "autogen" } });
  const backup = new RestoredMeta(utf8Text(state.encode(new Uint8Array(0))));
  const { policies } = new MetaState(state.formation, backup.encode(new Uint8Array(0)));
  expect(policies.list()).toEqual(state.policies.list());
  expect(policies.list().map(({ name }) => name)).toEqual(["a", "hall", "hallway", "z"]);
  expect(policies.pathOf("z")).toBe("root.z/raw");
});
