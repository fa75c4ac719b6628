import { type Disk, RingtideError, wrapDisk } from "@ringtide/common";
import { expect, it } from "vitest";
import { foldersToRelease, sizesOf, type TrashFolder } from "../../src/hard-links/trash-space.ts";
import { GROUP, writeCommand } from "../support/nodes.ts";
import { write } from "../support/reads.ts";
import { simulate } from "../support/virtual-nodes.ts";

/** A folder whose files have 100 bytes each. */
function folder(number: number, ...names: readonly string[]): TrashFolder {
  const marks = [{ number, name: 1, index: number, dropsSeries: false, devices: 1 }];
  const files = names.map((name) => ({ name, index: 1, sizeBytes: 100 }));
  return { group: GROUP, index: number, slots: undefined, marks, files, stateBytes: 0, directory: String(number) };
}

it.each([
  ["nothing while the trash is an eighth of the free space", 2400, 0, ""],
  ["the oldest folder beyond that", 2399, 0, "1"],
  ["everything below the low water mark", 500, 0, "1,2,3"],
  ["what other work needs", 6000, 6150, "1,2"],
  ["nothing for work that would not fit anyway", 6000, 6301, ""],
])("releases %s", (_, freeBytes, wantedBytes, expected) => {
  const sizes = sizesOf(
    [folder(3, "c", "live"), folder(1, "a", "b"), folder(2, "b")],
    [{ name: "live", sizeBytes: 100 }],
  );
  const released = foldersToRelease(sizes, freeBytes, wantedBytes, { diskLowWaterBytes: 1000, diskReserveBytes: 0 });
  expect(released.map(({ directory }) => directory).join()).toBe(expected);
});

it("removes the trash of a deletion that the meta group has lost, and retries if that fails", () =>
  simulate(async (nodes) => {
    let isBroken = true;
    const disk = (inner: Disk) =>
      wrapDisk(inner, {
        removeDir: (path) =>
          isBroken && path.includes("/trash/")
            ? Promise.reject(new RingtideError("DISK_IO", "busy"))
            : inner.removeDir(path),
      });
    await nodes.form(1, {}, () => ({ disk }));
    await nodes.untilNode1Leads();
    const node = nodes.node(1);
    await write(node, 1);
    const mark = { number: 7, name: 1 };
    await writeCommand(node, GROUP, { kind: "deleteData", patterns: ["root.a.d.s"], from: 0n, to: 9n, mark });
    await node.cluster.coordinator.flush(GROUP);
    await nodes.until("the removal fails", () => nodes.logged("failed to remove a trash folder").length > 0);
    isBroken = false;
    await nodes.until("the trash is empty", () => nodes.files(1).list("trash").length === 0);
  }));
