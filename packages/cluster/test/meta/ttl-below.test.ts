import { EntryKind } from "@ringtide/raft";
import { expect, it } from "vitest";
import { encodeMetaCommand, type MetaCommand } from "../../src/meta/command.ts";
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
