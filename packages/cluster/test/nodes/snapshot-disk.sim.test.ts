import { type Disk, RingtideError, wrapDisk, wrapFile } from "@ringtide/common";
import { expect, it } from "vitest";
import { GROUP } from "../support/nodes.ts";
import { formSmall, leaveBehind, range, SHORT, timesAt, writeLarge } from "../support/small-logs.ts";
import { simulate } from "../support/virtual-nodes.ts";

it("does not pull a snapshot that would use the disk's reserve, and pulls it once there is space", () =>
  simulate(async (nodes) => {
    await formSmall(nodes, 3, SHORT);
    await writeLarge(nodes.node(1), 0);
    await leaveBehind(nodes, 1, 50);
    let freeBytes = 50_000;
    const refusals = () => nodes.logged("snapshot transfer failed");
    const disk = (inner: Disk) => wrapDisk(inner, { space: async () => ({ freeBytes, totalBytes: 1e9 }) });
    await nodes.start(3, { disk });
    await nodes.until("the snapshot is refused", () => refusals().length > 0);
    expect(refusals()[0]?.fields["code"]).toBe("DISK_FULL");
    expect(nodes.files(3).list(`incoming/${GROUP}`)).toEqual(["manifest.json"]);
    freeBytes = 1e9;
    const { commit } = nodes.replica(1).raft.status();
    await nodes.until("the stopped node catches up", () => nodes.replica(3).raft.status().applied >= commit, 20_000);
    expect(await timesAt(nodes.node(3))).toEqual(range(80));
  }));

it("stops the node when its disk fails while a snapshot is installed", () =>
  simulate(async (nodes) => {
    const fatal: Error[] = [];
    await formSmall(nodes, 3, { ...SHORT, onFatal: (error) => fatal.push(error) });
    await writeLarge(nodes.node(1), 0);
    await leaveBehind(nodes, 1, 40);
    let isTakenIn = false;
    const disk = (inner: Disk) =>
      wrapDisk(inner, {
        open: (name, mode) => {
          isTakenIn ||= name.endsWith(`incoming/${GROUP}/state`) && mode === "read";
          return inner.open(name, mode);
        },
        replaceFile: async (name, content) => {
          if (isTakenIn && name.endsWith("/log/cuts")) throw new RingtideError("DISK_IO", "the disk is gone");
          await inner.replaceFile(name, content);
        },
      });
    await nodes.start(3, { disk });
    await nodes.until("the node stops", () => fatal.length > 0);
    expect(fatal[0]).toMatchObject({ code: "DISK_IO", message: expect.stringContaining("the disk is gone") });
  }));

it("stops the node when a snapshot file cannot be synced, and removes the file so that no later start uses it", () =>
  simulate(async (nodes) => {
    const ends: { readonly error: Error; readonly isLeft: boolean }[] = [];
    let failed = "";
    const onFatal = (error: Error) =>
      void ends.push({ error, isLeft: nodes.machine(3).disk.tree.find(failed) !== undefined });
    await formSmall(nodes, 3, { ...SHORT, onFatal });
    await writeLarge(nodes.node(1), 0);
    await leaveBehind(nodes, 1, 40);
    const disk = (inner: Disk) =>
      wrapDisk(inner, {
        open: async (name, mode) => {
          const file = await inner.open(name, mode);
          if (!name.includes(`/incoming/${GROUP}/`)) return file;
          return wrapFile(file, {
            datasync: async () => {
              if (failed !== "") return file.datasync();
              failed = name;
              throw new RingtideError("DISK_IO", `datasync of ${name} failed: EIO`);
            },
          });
        },
      });
    await nodes.start(3, { disk });
    await nodes.until("the node stops", () => ends.length > 0);
    const message = expect.stringContaining(`datasync of ${failed} failed: EIO`);
    expect(ends[0]).toMatchObject({ error: { code: "DISK_IO", message }, isLeft: false });
  }));
