import { type Kv, nullLogger } from "@ringtide/common";
import { createDisk, openLevelKv } from "@ringtide/common/node";
import { EntryKind } from "@ringtide/raft";
import { eventually } from "@ringtide/testkit/testing";
import { afterEach, expect, it } from "vitest";
import { encodeMetaCommand, type MetaCommand } from "../../src/meta/command.ts";
import { MetaStore } from "../../src/meta/meta-store.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const address = { host: "127.0.0.1", metaPort: 1, dataPort: 3, clientPort: 5 };
const formation = {
  clusterUuid: "c",
  clusterName: "test",
  members: [{ id: 1, uuid: "u", addresses: address }],
  replicas: 1,
  groupsPerHeader: 1,
  slotStrategy: { name: "device-hash", slotCount: 10_000, salt: 2333 },
  precision: "ms",
} as const;

const directory = temporaryDirectory();
const stores: Kv[] = [];
afterEach(async () => {
  for (const kv of stores.splice(0)) await kv.close();
  directory.remove();
});

/** `onWrite` is called after each write to the key-value store has begun. */
async function open(name: string, onWrite: () => void = () => undefined): Promise<MetaStore> {
  const kv = await openLevelKv(`${directory.path}/${name}`);
  stores.push(kv);
  const watched: Kv = {
    get: (key) => kv.get(key),
    entries: (range) => kv.entries(range),
    findDamage: () => kv.findDamage(),
    write: (changes, options) => {
      const written = kv.write(changes, options);
      queueMicrotask(onWrite);
      return written;
    },
    close: () => kv.close(),
  };
  return MetaStore.open(watched, createDisk(), formation, nullLogger);
}

function apply(store: MetaStore, from: number, to: number): void {
  for (let index = from; index <= to; index++)
    applyCommand(store, index, { kind: "createStorageGroup", path: `root.sg${index}` });
}

function applyCommand(store: MetaStore, index: number, command: MetaCommand): void {
  const payload = encodeMetaCommand(undefined, command);
  store.apply({ index, term: 1, kind: EntryKind.PHYSICAL_PLAN, session: 0, sequence: 0, payload });
}

it("a checkpoint that is due while a snapshot is installed has the state of the snapshot", async () => {
  const ahead = await open("ahead");
  apply(ahead, 1, 5);
  const manifest = await ahead.exportSnapshot(directory.path);

  const behind: MetaStore = await open("behind", () => behind.checkpoint());
  apply(behind, 1, 2);
  await behind.install(directory.path, manifest);
  await behind.close();
  expect(behind.checkpointIndex).toBe(5);
  await stores.pop()?.close();
  expect((await open("behind")).state.appliedIndex).toBe(5);
});

it("remembers across a crash that the cluster requires passwords", async () => {
  const store: MetaStore = await open("closed", () => {
    // The password is set while another checkpoint is being written.
    if (store.state.appliedIndex === 2)
      applyCommand(store, 3, { kind: "setCredential", user: "root", credential: "c" });
  });
  apply(store, 1, 2);
  store.checkpoint();
  await eventually("the password is in a checkpoint", () => store.checkpointIndex >= 3);
  await stores.pop()?.close();
  expect((await open("closed")).state.access.isOpen).toBe(false);
});

it("remembers the cluster version across a crash, so that no leader writes entries for an older one", async () => {
  const store: MetaStore = await open("newer", () => undefined);
  applyCommand(store, 1, { kind: "setClusterVersion", version: 3 });
  await expect.poll(() => store.checkpointIndex).toBe(1);
  await stores.pop()?.close();
  expect((await open("newer")).state.clusterVersion).toBe(3);
});

it("a large state is not written for each new role, but at once when access is withdrawn", async () => {
  let writes = 0;
  const store = await open("large", () => writes++);
  apply(store, 1, 2000);
  await store.close();
  store.checkpoint();
  await store.close();
  writes = 0;
  for (let index = 2001; index <= 2020; index++) {
    applyCommand(store, index, { kind: "createRole", role: `r${index}` });
    await store.close();
  }
  expect(writes).toBe(0);
  expect(store.lacksAccess).toBe(true);
  applyCommand(store, 2021, { kind: "dropRole", role: "r2001" });
  await store.close();
  expect(store.checkpointIndex).toBe(2021);
  expect(store.lacksAccess).toBe(false);
});
