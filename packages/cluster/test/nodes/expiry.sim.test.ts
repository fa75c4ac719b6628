import { expect, it } from "vitest";
import { lastOfDevice } from "../../../../test/support/device-reads.ts";
import { GROUP, newRequest, writeCommand } from "../support/nodes.ts";
import { simulate } from "../support/virtual-nodes.ts";

const HOUR_MS = 3_600_000;

it("deletes expired points from the disks of all replicas", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    await nodes.untilNode1Leads();
    const leader = nodes.node(1);
    const replicas = () => nodes.all.map((node) => node.cluster.replica(GROUP)?.storage);
    await leader.cluster.coordinator.writeMeta(newRequest(), { kind: "createStorageGroup", path: "root.a" });
    const now = BigInt(nodes.clock.wallMs());
    const rows = [now - BigInt(3 * HOUR_MS), now].map((time) => ({
      device: "root.a.d",
      time,
      measurements: ["s"],
      values: [{ kind: "integer", value: time } as const],
    }));
    for (const row of rows) {
      await writeCommand(leader, GROUP, { kind: "insertRows", rows: [row] });
      await leader.cluster.coordinator.flush(GROUP);
    }
    expect(replicas()[0]?.files()).toHaveLength(2);

    await leader.cluster.coordinator.writeMeta(newRequest(), { kind: "setTtl", path: "root.a", ttlMs: HOUR_MS });
    await nodes.until(
      "one file is left on each node",
      () => replicas().every((storage) => storage?.files().length === 1),
      90_000,
    );
    const [first] = replicas();
    expect((first && (await lastOfDevice(first, "root.a.d", ["s"])))?.[0]?.time).toBe(now);
  }));
