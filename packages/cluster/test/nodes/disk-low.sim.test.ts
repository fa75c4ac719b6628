import { type Disk, wrapDisk } from "@ringtide/common";
import { type Command, encodeCommand } from "@ringtide/engine";
import { expect, it } from "vitest";
import { GROUP } from "../support/nodes.ts";
import { simulate } from "../support/virtual-nodes.ts";

it("refuses rows while the disk is nearly full, still deletes, and resumes automatically", () =>
  simulate(async (nodes) => {
    let freeBytes = 10_000;
    const disk = (inner: Disk) => wrapDisk(inner, { space: () => Promise.resolve({ freeBytes, totalBytes: 100_000 }) });
    await nodes.form(1, { diskLowWaterBytes: 1000 }, () => ({ disk }));
    await nodes.untilNode1Leads();
    const { cluster } = nodes.node(1);
    const write = (command: Command) =>
      cluster.coordinator.write(GROUP, undefined, () => encodeCommand(undefined, command));
    const insert = () =>
      write({
        kind: "insertRows",
        rows: [{ device: "root.a.d", time: 1n, measurements: ["s"], values: [{ kind: "integer", value: 1n }] }],
      });
    await insert();
    freeBytes = 500;
    const refused = async () => {
      for (;;) {
        await insert();
        await nodes.pass(50);
      }
    };
    await expect(refused()).rejects.toMatchObject({ code: "DISK_FULL" });
    await write({ kind: "deleteData", patterns: ["root.a.d.s"], from: 0n, to: 10n });
    freeBytes = 10_000;
    const isTaken = () =>
      insert().then(
        () => true,
        () => false,
      );
    await nodes.poll("rows are accepted again", isTaken, 5000);
  }));
