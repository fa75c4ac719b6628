import { type Disk, RingtideError, wrapDisk } from "@ringtide/common";
import { expect, it } from "vitest";
import { GROUP } from "../support/nodes.ts";
import { formSmall, range, SHORT, SMALL, timesAt, writeLarge } from "../support/small-logs.ts";
import { simulate } from "../support/virtual-nodes.ts";

it("fetches a damaged or missing data file from another replica", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3, SHORT);
    for (let time = 0; time < 20; time++) await writeLarge(nodes.node(1), time);
    await nodes.node(1).cluster.coordinator.flush(GROUP);
    const files = nodes.replica(1).storage.files();
    await nodes.until("the files are on every node", () =>
      [2, 3].every((id) => nodes.replica(id).storage.files().length === files.length),
    );
    await nodes.stop(3);
    const [disk, group] = [nodes.files(3), `groups/${GROUP}`];
    const names = disk.list(group);
    expect(names.length).toBeGreaterThan(0);
    const first = `${group}/${names[0]}`;
    const sound = disk.read(first);
    disk.truncate(first, sound.length - 10);
    for (const name of names.slice(1)) disk.remove(`${group}/${name}`);

    await nodes.start(3);
    expect(nodes.replica(3).storage.damagedFiles()).toHaveLength(names.length);
    await nodes.until("all files are sound again", () => nodes.replica(3).storage.damagedFiles().length === 0);
    expect(disk.read(first).equals(sound)).toBe(true);
    expect(nodes.replica(3).storage.files()).toEqual(files);
    await nodes.until("it serves", () => nodes.replica(3).raft.serves);
    expect(await timesAt(nodes.node(3))).toEqual(range(20));
  }));

it.each([
  ["from either", 0],
  ["from node 2 if node 1 fails", 1],
  ["from node 1 if node 2 fails", 2],
])("takes a snapshot when the others have compacted away the file that is damaged here: %s", (_, failing) =>
  simulate(async (nodes) => {
    const disk = (inner: Disk) =>
      wrapDisk(inner, {
        link: (existing, added) =>
          added.includes("/snapshots/")
            ? Promise.reject(new RingtideError("DISK_FULL", "no space for a snapshot"))
            : inner.link(existing, added),
      });
    const log = { logRetainEntries: 10_000, logRetainBytes: 100_000_000 };
    await nodes.form(3, { ...SMALL, ...SHORT, ...log }, (id) => (id === failing ? { disk } : {}));
    await nodes.untilNode1Leads();
    for (let time = 0; time < 20; time++) {
      await writeLarge(nodes.node(1), time);
      if (time % 5 === 4) await nodes.node(1).cluster.coordinator.flush(GROUP);
    }
    const files = nodes.replica(1).storage.files();
    expect(files.length).toBeGreaterThan(3);
    await nodes.until("the files are on every node", () =>
      [2, 3].every((id) => nodes.replica(id).storage.files().length === files.length),
    );
    await nodes.stop(3);
    nodes.files(3).flipBit(`groups/${GROUP}/${files[1]?.name}`);
    await nodes.node(1).cluster.coordinator.compactFiles(GROUP, true);
    await nodes.until("the files are one", () => nodes.replica(1).storage.files().length === 1);

    await nodes.start(3);
    await nodes.until("it has that one too", () => nodes.replica(3).storage.files().length === 1);
    expect(nodes.replica(3).storage.files()).toEqual(nodes.replica(1).storage.files());
    expect(nodes.replica(3).storage.damagedFiles()).toEqual([]);
    await nodes.until("it has installed a snapshot", () => nodes.hasInstalledSnapshot(3));
    expect(await timesAt(nodes.node(3))).toEqual(range(20));
  }),
);
