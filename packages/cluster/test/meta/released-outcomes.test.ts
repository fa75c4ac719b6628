/*
 * The request table stores the code and message of each refusal, and is part of the meta state. During a rolling upgrade,
 * a node must therefore refuse a command with the same words as the previous release.
 *
 * Release 0.5.0 wrote the snapshot. Do not update it from this code: make a new text depend on the cluster version. To add
 * a command, run this file in a checkout of that release.
 */
import { utf8Text } from "@ringtide/common";
import { EntryKind } from "@ringtide/raft";
import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { FormationRecord, NodeAddresses } from "../../src/base/members.ts";
import { encodeMetaCommand, type MetaCommand } from "../../src/meta/command.ts";
import { MetaState } from "../../src/meta/state.ts";

function addressesOf(node: number): NodeAddresses {
  return { host: `h${node}`, metaPort: 1, dataPort: 3, clientPort: 5 };
}

function twice(command: MetaCommand): readonly MetaCommand[] {
  return [command, command];
}

const FORMATION: FormationRecord = {
  clusterUuid: "c",
  clusterName: "test",
  members: [1, 2, 3].map((id) => ({ id, uuid: `u${id}`, addresses: addressesOf(id) })),
  replicas: 2,
  groupsPerHeader: 1,
  slotStrategy: { name: "device-hash", slotCount: 12, salt: 1 },
  precision: "ms",
};
const GRANT = { grantee: "user", name: "ann", privileges: ["READ_TIMESERIES"], paths: ["root.a"] } as const;
const SERIES = { measurement: "s", type: DataType.DOUBLE, encoding: "PLAIN", compression: "SNAPPY" } as const;
const QUERY = { name: "q", sql: "", dialect: "ringtide", zone: "UTC", user: "root", created: "1" } as const;
const EXPORT = { path: "root.a", mode: "FULL_AND_CONTINUOUS", destination: "/e", user: "ann", createdMs: 1 } as const;
const DASHBOARD = { name: "d", range: { lastMs: 1 }, panels: [] } as const;
const SAVE = { kind: "saveDashboard", id: "a", revision: 0, user: "root", atMs: 1, dashboard: DASHBOARD } as const;
const STAMP = { name: 1, user: "ann", statement: "DROP DATABASE root.a", atMs: 1, keepMs: 1000 } as const;

const LOG: readonly MetaCommand[] = [
  { kind: "setClusterVersion", version: 5 },
  ...twice({ kind: "createStorageGroup", path: "root.a" }),
  { kind: "setTtl", path: "root.none", ttlMs: 1 },

  ...twice({ kind: "createUser", user: "ann", credential: "c" }),
  ...twice({ kind: "createRole", role: "staff" }),
  ...twice({ kind: "grantRole", role: "staff", user: "ann" }),
  ...twice({ kind: "revokeRole", role: "staff", user: "ann" }),
  ...twice({ kind: "dropRole", role: "staff" }),
  ...twice({ kind: "grantPrivileges", ...GRANT }),
  ...twice({ kind: "revokePrivileges", ...GRANT }),
  { kind: "grantPrivileges", ...GRANT, name: "root" },
  { kind: "grantPrivileges", ...GRANT, name: "none" },
  { kind: "grantRole", role: "none", user: "ann" },
  { kind: "grantRole", role: "staff", user: "none" },
  { kind: "setCredential", user: "none", credential: "c" },
  { kind: "dropUser", user: "root" },

  { kind: "createTemplate", name: "t", isAligned: false, series: [SERIES, SERIES] },
  ...twice({ kind: "createTemplate", name: "t", isAligned: false, series: [SERIES] }),
  { kind: "extendTemplate", name: "t", series: [SERIES] },
  { kind: "pruneTemplate", name: "t", measurement: "none" },
  { kind: "setTemplate", name: "t", path: "root.none" },
  ...twice({ kind: "setTemplate", name: "t", path: "root.a" }),
  { kind: "dropTemplate", name: "t" },
  ...twice({ kind: "unsetTemplate", name: "t", path: "root.a" }),
  { kind: "dropTemplate", name: "none" },

  { kind: "createContinuousQuery", order: { ...QUERY, user: "none" }, salt: "" },
  ...twice({ kind: "createContinuousQuery", order: QUERY, salt: "" }),
  ...twice({ kind: "createAlert", order: QUERY, salt: "", receiver: "r", labels: {} }),
  { kind: "dropContinuousQuery", name: "none" },
  { kind: "dropAlert", name: "none", at: "2" },

  SAVE,
  { ...SAVE, id: "b" },
  { ...SAVE, id: "b", revision: 1 },
  { kind: "deleteDashboard", id: "a", revision: 1, user: "ann" },
  { kind: "deleteDashboard", id: "a", revision: 2, user: "root" },

  { kind: "createExport", id: 1, order: EXPORT },
  { kind: "createExport", id: 2, order: EXPORT },

  ...twice({ kind: "changeUndoably", stamp: STAMP, command: { kind: "deleteStorageGroups", paths: ["root.a"] } }),
  { kind: "restoreSettings", number: 9 },
  ...twice({ kind: "dropUser", user: "ann" }),

  { kind: "addNode", uuid: "new", addresses: addressesOf(1) },
  { kind: "setAddresses", node: 2, addresses: addressesOf(1) },
  { kind: "setReplicas", replicas: 4 },
  { kind: "moveGroup", group: 9, home: 1, wanted: [1, 2] },
  ...twice({ kind: "splitGroups", parts: 2 }),
  { kind: "moveGroup", group: 1, home: 1, wanted: [1, 3] },
  { kind: "removeNode", node: 9 },
  { kind: "removeNode", node: 3 },
  { kind: "removeNode", node: 2 },
  { kind: "removeNode", node: 2, isConcurrent: true },
];

it("a log at cluster version 5 gives the outcomes and the state that it gives in release 0.5.0", async () => {
  const state = new MetaState(FORMATION, undefined);
  const lines = LOG.map((command, i) => {
    const payload = encodeMetaCommand({ session: 1, sequence: i + 1, acknowledged: i, retry: false }, command);
    const entry = { index: i + 1, term: 1, kind: EntryKind.PHYSICAL_PLAN, session: 0, sequence: 0, payload };
    const outcome = state.apply(entry);
    return `${command.kind}: ${outcome.ok ? outcome.affected : `${outcome.code} ${outcome.message}`}\n`;
  });
  const encoded = utf8Text(state.encode(new Uint8Array(0)));
  await expect(`${lines.join("")}${encoded}\n`).toMatchFileSnapshot("released-outcomes.txt");
});
