import { utf8Bytes } from "@ringtide/common";
import type { ObjectStore } from "@ringtide/object-store";
import { SAFE } from "@ringtide/testkit";
import { describe, expect, it } from "vitest";
import { backingUp, DEVICES, refusal } from "../../../test/support/backing-up.ts";

type Site = Awaited<ReturnType<typeof backingUp>>;

/** Returns a store that blocks one kind of call under `folder` until `goOn` is called. */
function held({ store, process }: Site, kind: "put" | "create", folder: string) {
  const [reached, gate] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const opened = store.open(SAFE, process);
  const wait = async (name: string) => {
    if (!name.startsWith(folder)) return;
    reached.resolve();
    await gate.promise;
  };
  const calls: Pick<ObjectStore, "put" | "create"> = {
    put: (name, content) => wait(name).then(() => opened.put(name, content)),
    create: (name, bytes) => wait(name).then(() => opened.create(name, bytes)),
  };
  return { store: { ...opened, [kind]: calls[kind] }, reached: reached.promise, goOn: gate.resolve };
}

const linksOf = ({ cluster }: Site) => cluster.nodes.flatMap(({ machine }) => machine.disk.files("/data/backup-links"));

describe("a backup", () => {
  it("uploads only new files, flushes only when needed, reads from followers, and leaves no hard links", async () => {
    const at = await backingUp();
    const first = await at.backUp();
    const second = await at.backUp();
    expect(first.sent.files).toBe(6);
    expect(second.sent).toEqual({ files: 0, storedBytes: 0 });
    expect(second.backup.groups.map(({ index }) => index)).toEqual(first.backup.groups.map(({ index }) => index));
    expect(linksOf(at)).toEqual([]);
    const gate = held(at, "put", "objects");
    await at.write(2);
    const third = at.site.backUp(at.process, gate);
    await at.during(gate.reached);
    for (const { machine, node } of at.cluster.nodes)
      for (const { path } of machine.disk.files("/data/backup-links"))
        expect(node?.cluster.replica(Number.parseInt(path.split("/")[3] ?? "", 10))?.status().role).toBe("follower");
    expect(linksOf(at).length).toBeGreaterThan(0);
    gate.goOn();
    expect((await at.during(third)).sent.files).toBe(6);
  });

  it("recaptures a group from another replica when a node dies, and its parts after a split", async () => {
    const at = await backingUp({ changes: { minGroupsPerNode: 2 } });
    for (let time = 2; time < 5; time++) await at.write(time).then(() => at.sql("FLUSH"));
    const rows = await at.rows();
    const gate = held(at, "put", "objects");
    const running = at.site.backUp(at.process, gate);
    await at.during(gate.reached);
    at.site.join(at.cluster.addNode(), { replace: false });
    const groups = () => at.cluster.node(1).node?.cluster.metaState.table.groups ?? [];
    await at.cluster.runUntil(() => groups().every(({ epoch }) => epoch !== undefined), 60_000, "all groups split");
    at.cluster.node(0).kill();
    gate.goOn();
    const { backup } = await at.during(running);
    expect(at.site.said.join("\n")).toMatch(/retrying data\(\S+\): NET_\w+: node 1/);
    expect(new Set(backup.groups.map(({ epoch }) => epoch > 0)), "some as they were, some in parts").toEqual(
      new Set([true, false]),
    );
    expect(await (await at.connect(await at.restored(2))).rows()).toEqual(rows);
  });

  it("advances takenMs if it recaptures a group after a deletion", async () => {
    const at = await backingUp();
    await at.sql("INSERT INTO root.b.d(time, s) VALUES (1, 1)");
    const gate = held(at, "put", "objects");
    const running = at.site.backUp(at.process, gate);
    await at.during(gate.reached);
    for (const node of at.cluster.nodes) node.kill();
    for (const node of at.cluster.nodes) node.start();
    await at.sql("DELETE STORAGE GROUP root.b");
    const deletedMs = at.process.clock.wallMs();
    gate.goOn();
    const { backup } = await at.during(running);
    expect(at.site.said).toContain("root.b was deleted during the backup and is not included");
    expect([backup.beganMs < deletedMs, deletedMs <= backup.takenMs]).toEqual([true, true]);
  });

  it("that started last is the newest, even if a slower one finishes later", async () => {
    const at = await backingUp();
    const gate = held(at, "create", "steps");
    const slow = at.site.backUp(at.process, gate);
    await at.during(gate.reached);
    await at.write(2);
    const fast = await at.backUp();
    gate.goOn();
    expect([fast.backup.number, (await at.during(slow)).backup.number]).toEqual([1, 2]);
    expect(await (await at.connect(await at.restored(1))).rows()).toEqual(await at.rows());
    for (const keep of ["1d", "1"]) expect((await at.tidy(keep)).kept).toEqual([1]);
  });

  it("reports groups without a quorum, and keeps the uploads of the others", async () => {
    const at = await backingUp({ nodes: 5 });
    for (const position of [0, 1]) at.cluster.node(position).kill();
    const said = await refusal(at.backUp());
    expect(said).toMatch(/^BACKUP_INCOMPLETE: no backup was created\. data\(1,0\): .*data\(5,0\): /);
    expect(said).not.toMatch(/data\([234],0\)/);
    expect(at.objects("steps")).toEqual([]);
    const kept = at.objects().length;
    expect(kept).toBeGreaterThanOrEqual(3);
    for (const position of [0, 1]) at.cluster.node(position).start();
    const { sent } = await at.backUp();
    expect(sent.files).toBe(at.objects().length - kept);
    expect(sent.files).toBeLessThanOrEqual(4);
  });

  it("cannot skip a flush on the word of a partitioned leader", async () => {
    const at = await backingUp();
    await at.backUp();
    const old = at.cluster.node(0);
    const replica = old.node?.cluster.localStatus().replicas.find(({ group, role }) => group > 0 && role === "leader");
    for (const position of [1, 2]) at.cluster.node(position).pause();
    const closing = old.node?.cluster.coordinator.flushIfChanged(replica?.group ?? 0) ?? Promise.resolve(0);
    expect(await refusal(at.during(closing))).toMatch(
      /^(CONSISTENCY_UNAVAILABLE|NO_LEADER|NOT_LEADER|WRITE_TIMEOUT|NET_TIMEOUT)/,
    );
  });

  it.each(["NET_UNREACHABLE", "NET_TIMEOUT", "DISK_FULL"] as const)(
    "retries a store that fails with %s, and reports it",
    async (code) => {
      const at = await backingUp({ nodes: 1 });
      at.store.refusal = code;
      const running = at.site.backUp(at.process);
      await at.cluster.run(10_000);
      at.store.refusal = undefined;
      expect((await at.during(running)).backup.number).toBe(1);
      expect(at.site.said[0]).toBe(`${code}: ${SAFE} does not take the call. Retrying in 1 s`);
      expect(at.site.said.length, "the pauses grow").toBeLessThan(7);
      at.store.refusal = code;
      expect(await refusal(at.backUp())).toMatch(new RegExp(`^${code}`));
    },
  );

  it("refuses a store that ignores conditions, other files, another cluster and a wrong key, and writes nothing", async () => {
    const at = await backingUp({ nodes: 1 });
    at.store.ignoresConditions = true;
    expect(await refusal(at.backUp())).toMatch(/^UNSUPPORTED: .*only if absent/);
    expect(at.objects("")).toEqual([]);
    at.store.ignoresConditions = false;
    at.store.objects.set(`${SAFE}/holidays/1.jpg`, utf8Bytes("a photo"));
    expect(await refusal(at.backUp())).toMatch(/^BACKUP_REFUSED: .*other files, such as holidays\/1.jpg/);
    expect(at.store.objects.delete(`${SAFE}/holidays/1.jpg`) && at.objects("")).toEqual([]);
    await at.backUp({ key: utf8Bytes("k".repeat(32)) });
    const before = at.objects("");
    expect(await refusal(at.backUp())).toMatch(/^BACKUP_REFUSED: .*are encrypted: pass their key/);
    expect(await refusal(at.backUp({ key: utf8Bytes("K".repeat(32)) }))).toMatch(/^BACKUP_REFUSED: .*another key/);
    const other = at.site.newCluster(1);
    await other.form();
    expect(await refusal(at.backUp({ key: utf8Bytes("k".repeat(32)) }, other))).toMatch(
      /^BACKUP_REFUSED: .*another cluster/,
    );
    expect(await refusal(at.backUp({ key: utf8Bytes("k".repeat(32)), freeBytes: async () => -1 }))).toMatch(
      /^DISK_FULL: the backup in/,
    );
    expect(at.objects("")).toEqual(before);
  });

  it.each([40, -30])(
    "reports a file damaged at byte %i, reads it from another replica, and has the node repair it",
    async (place) => {
      const at = await backingUp();
      await at.sql("FLUSH");
      await at.cluster.run(1000);
      const rows = await at.rows();
      const damaged = at.cluster.nodes.flatMap(({ machine, node }) => {
        const isFollowed = (path: string) =>
          node?.cluster.replica(Number(path.split("/")[3]))?.status().role === "follower";
        const files = machine.disk.files("/data/groups").filter(({ path }) => isFollowed(path));
        for (const { path, sizeBytes } of files) machine.disk.flipBit(path, (sizeBytes + place) % sizeBytes);
        return files;
      });
      await at.backUp();
      expect(damaged).toHaveLength(6);
      expect(at.site.said.join("\n")).toMatch(/node \d: .*\.tsfile/);
      expect((await at.verify()).faults).toEqual([]);
      expect(await (await at.connect(await at.restored(1))).rows()).toEqual(rows);
      await at.cluster.run(20_000);
      expect(
        at.cluster.world.logs.lines.filter(({ message }) => message === "data file repaired").length,
      ).toBeGreaterThan(2);
    },
  );

  it("succeeds after a full disk releases its hard links to compacted files", async () => {
    const at = await backingUp({ nodes: 1 });
    for (let time = 2; time < 8; time++) await at.write(time).then(() => at.sql("FLUSH"));
    const gate = held(at, "put", "objects");
    const running = at.site.backUp(at.process, gate);
    await at.during(gate.reached);
    await at.write(8);
    await at.sql("FULL MERGE");
    await at.cluster.run(5000);
    expect(linksOf(at).length).toBeGreaterThan(0);
    const { disk } = at.cluster.node(0).machine;
    disk.totalBytes = disk.usedBytes + 2 * 1024 * 1024;
    await at.cluster.run(5000);
    expect(linksOf(at)).toEqual([]);
    gate.goOn();
    await at.during(running);
    expect((await at.verify()).faults).toEqual([]);
  });

  it("is reported by doctor only if one exists and is too old", async () => {
    const at = await backingUp({ nodes: 1, flags: { backup_max_age_hours: "1" } });
    const missed = async () =>
      (await at.problems()).filter(({ problem }) => problem === "backup-old").map(({ text }) => text);
    const later = () => {
      at.cluster.node(0).machine.jumpWall(2 * 3_600_000);
      return at.cluster.run(1000);
    };
    await later();
    expect(await missed()).toEqual([]);
    await at.backUp();
    expect(await missed()).toEqual([]);
    await later();
    expect(await missed()).toEqual(["the last successful backup is 2.0 h old, and backup_max_age_hours is 1"]);
  });
});

describe("pruning", () => {
  const merged = async (at: Site, time: number) => {
    await at.write(time);
    await at.sql("FLUSH", "FULL MERGE");
    await at.cluster.run(3000);
  };

  it("removes the files that only old backups need, and does nothing the second time", async () => {
    const at = await backingUp({ nodes: 1 });
    for (const time of [2, 3, 4]) await merged(at, time).then(() => at.backUp());
    expect(await at.tidy("1")).toMatchObject({ kept: [3], removed: [1, 2] });
    expect(at.objects()).toHaveLength(2);
    const after = at.objects("");
    expect(await at.tidy("1")).toEqual({ kept: [3], removed: [], freedBytes: 0 });
    expect(at.objects("")).toEqual(after);
    expect(await at.verify()).toEqual({ backups: [3], faults: [] });
  });

  it("keeps the uploads of a running backup", async () => {
    const at = await backingUp({ nodes: 1 });
    for (const time of [2, 3]) await merged(at, time).then(() => at.backUp());
    await merged(at, 4);
    const gate = held(at, "create", "steps");
    const running = at.site.backUp(at.process, gate);
    await at.during(gate.reached);
    await at.tidy("1");
    gate.goOn();
    expect(await at.during(running)).toMatchObject({ backup: { number: 4 }, sent: { files: 2 } });
  });

  it.each([1, 2])("makes a backup that was suspended during %i prunes upload removed files again", async (tidyings) => {
    const at = await backingUp({ nodes: 1 });
    await at.backUp();
    const rows = await at.rows();
    const gate = held(at, "create", "steps");
    const running = at.site.backUp(at.process, gate);
    await at.during(gate.reached);
    for (let round = 0; round < tidyings; round++) {
      await merged(at, 2 + round);
      await at.backUp();
      await merged(at, 10 + round);
      await at.backUp();
      await at.tidy("1");
    }
    expect(at.objects("steps/0000000002"), "its number is free again").toEqual([]);
    gate.goOn();
    const { backup, sent } = await at.during(running);
    expect(sent.files).toBe(2);
    expect(await at.verify()).toEqual({ backups: [3 * tidyings, backup.number], faults: [] });
    expect(await (await at.connect(await at.restored(1, { number: backup.number }))).rows()).toEqual(rows);
  });

  it("removes nothing that a later backup needs, even after being suspended", async () => {
    const at = await backingUp({ nodes: 1 });
    await at.backUp();
    const gate = held(at, "create", "steps");
    const slow = at.site.backUp(at.process, gate);
    await at.during(gate.reached);
    await merged(at, 2);
    await at.backUp();
    const sleep = held(at, "create", "steps");
    const tidying = at.tidying("1", sleep.store);
    await at.during(sleep.reached);
    // The slow backup takes the prune's step number, and needs the files that the prune planned to remove.
    gate.goOn();
    await at.during(slow);
    await at.backUp();
    sleep.goOn();
    expect(await at.during(tidying), "the prune planned again").toMatchObject({ kept: [4], removed: [1, 2, 3] });
    expect((await at.verify()).faults).toEqual([]);
  });
});

describe("verify", () => {
  const harms: Record<string, (at: Site, url: string, bytes: Uint8Array) => unknown> = {
    "is missing": ({ store }, url) => store.objects.delete(url),
    "is truncated": ({ store }, url, bytes) => store.objects.set(url, bytes.slice(0, -1)),
    "is corrupted": ({ store }, url, bytes) => store.objects.set(url, bytes.with(20, (bytes[20] ?? 0) ^ 1)),
  };

  describe.each(["with", "without"])("%s a key", (keyed) => {
    it.each(Object.entries(harms))("names each object that %s, and its rows", async (how, harm) => {
      const at = await backingUp({ nodes: 1 });
      at.site.key = keyed === "with" ? utf8Bytes("k".repeat(32)) : undefined;
      await at.backUp();
      await at.backUp();
      const texts: string[] = [];
      for (const url of at.objects()) {
        const bytes = at.store.objects.get(url) as Uint8Array;
        harm(at, url, bytes);
        const { faults } = await at.verify(how === "is corrupted");
        expect(faults).toMatchObject([
          { backups: [1, 2], text: expect.stringContaining(url.slice(SAFE.length + 1).slice(0, 40)) },
        ]);
        texts.push(faults[0]?.text ?? "");
        at.store.objects.set(url, bytes);
      }
      expect(texts).toEqual([expect.stringContaining(how), expect.stringContaining(how)]);
      expect(texts.join()).toContain(
        `${DEVICES.length} points of ${DEVICES.length} devices from 1970-01-01T00:00:00.001Z`,
      );
      expect(texts.join()).toContain("It holds the series definitions of data(1,0)");
    });
  });

  it("finds older backups intact again once the next one has uploaded the missing or truncated files", async () => {
    const at = await backingUp({ nodes: 1 });
    await at.backUp();
    const [gone = "", cut = ""] = at.objects();
    at.store.objects.delete(gone);
    at.store.objects.set(cut, new Uint8Array(3));
    expect((await at.backUp()).sent.files).toBe(2);
    expect(await at.verify()).toEqual({ backups: [1, 2], faults: [] });
    await at.tidy("2");
    expect(at.objects()).toHaveLength(2);
  });

  it("reports missing or corrupted manifests, which block pruning but not backups", async () => {
    const at = await backingUp({ nodes: 1 });
    for (let i = 0; i < 3; i++) await at.backUp();
    const [first = "", second = "", third = ""] = at.objects("steps");
    at.store.objects.set(third, at.store.objects.get(second) as Uint8Array);
    at.store.objects.delete(first);
    expect((await at.backUp()).backup.number).toBe(4);
    expect((await at.verify()).faults).toEqual([
      { backups: [1], text: "steps/0000000001 is missing" },
      { backups: [3], text: "steps/0000000003 is corrupted: checksum mismatch" },
    ]);
    expect(await refusal(at.tidy("1"))).toMatch(/^BACKUP_DAMAGED: steps\/0000000003 .*restore or delete the manifest/);
    at.store.objects.delete(third);
    await at.tidy("5");
    expect(await at.verify()).toEqual({ backups: [2, 4], faults: [] });
  });
});
