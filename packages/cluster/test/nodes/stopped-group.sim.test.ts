import { RingtideError } from "@ringtide/common";
import { encodeCommand } from "@ringtide/engine";
import { expect, it } from "vitest";
import { GROUP } from "../support/nodes.ts";
import { SyncGate } from "../support/sync-gate.ts";
import { simulate } from "../support/virtual-nodes.ts";

it("reports an unknown outcome for writes that a stopping group had appended, and serves later writes at another node", () =>
  simulate(async (nodes) => {
    const gate = new SyncGate();
    await nodes.form(3, {}, () => ({ disk: gate.wrap }));
    await nodes.untilNode1Leads();
    const { cluster } = nodes.node(1);
    const { raft } = nodes.replica(1);
    const payload = encodeCommand(undefined, {
      kind: "insertRows",
      rows: [{ device: "root.a.d", time: 1n, measurements: ["s"], values: [{ kind: "integer", value: 1n }] }],
    });
    const write = () => cluster.coordinator.write(GROUP, undefined, () => payload);
    await write();

    gate.hold();
    const lastIndex = raft.status().lastIndex;
    const open = write();
    await nodes.until("the write is appended", () => raft.status().lastIndex > lastIndex);
    raft.stop(new RingtideError("DISK_CORRUPT", "a segment is damaged"));
    await expect(open).rejects.toMatchObject({ code: "LEADERSHIP_LOST" });

    gate.release();
    expect(raft.stopped?.code).toBe("GROUP_STOPPED");
    await write();
  }));
