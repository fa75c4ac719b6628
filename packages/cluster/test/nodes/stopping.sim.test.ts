import type { ClusterNode } from "@ringtide/cluster";
import { type Disk, RingtideError, wrapDisk, wrapFile } from "@ringtide/common";
import { encodeCommand } from "@ringtide/engine";
import { expect, it } from "vitest";
import { GROUP } from "../support/nodes.ts";
import { simulate } from "../support/virtual-nodes.ts";

function insert(node: ClusterNode): Promise<unknown> {
  const rows = [
    { device: "root.a.d", time: 1n, measurements: ["s"], values: [{ kind: "integer" as const, value: 1n }] },
  ];
  return node.cluster.coordinator.write(GROUP, undefined, () => encodeCommand(undefined, { kind: "insertRows", rows }));
}

it("can be stopped while its log waits for space on a full disk", () =>
  simulate(async (nodes) => {
    let refused = 0;
    let isFull = false;
    const disk = (inner: Disk) =>
      wrapDisk(inner, {
        open: async (path, mode) => {
          const file = await inner.open(path, mode);
          if (!path.includes("/log/segment-")) return file;
          return wrapFile(file, {
            write: async (parts, position) => {
              if (!isFull) return file.write(parts, position);
              refused++;
              throw new RingtideError("DISK_FULL", `write of ${path} failed: ENOSPC`);
            },
          });
        },
      });
    await nodes.form(1, {}, () => ({ disk }));
    await nodes.untilNode1Leads();
    const node = nodes.node(1);
    await insert(node);
    isFull = true;
    const write = insert(node).catch((error: unknown) => error);
    await nodes.until("the log waits for space", () => refused > 0);
    await node.close();
    expect(await write).toMatchObject({ code: "LEADERSHIP_LOST" });
  }));
