import { expect, it } from "vitest";
import { newRequest } from "../support/nodes.ts";
import { simulate } from "../support/virtual-nodes.ts";

it("stops the node when its store cannot make the meta checkpoint durable", () =>
  simulate(async (nodes) => {
    const fatal: Error[] = [];
    const onFatal = (error: Error) => void fatal.push(error);
    await nodes.form(1, { onFatal });
    const node = nodes.node(1);
    const { coordinator } = node.cluster;
    await nodes.until("the meta group has a leader", () => node.cluster.replica(0)?.raft.status().leaderReady === true);
    for (const operation of ["kv write", "kv sync"] as const)
      nodes.machine(1).disk.device.fail({ operation, times: Number.POSITIVE_INFINITY });
    for (let i = 0; i < 300; i++)
      await coordinator.writeMeta(newRequest(), { kind: "createStorageGroup", path: `root.sg${i}` });
    await nodes.until("the node stops", () => fatal.length > 0);
    expect(fatal[0]).toMatchObject({
      code: "DISK_IO",
      message: expect.stringMatching(/^kv (write|sync) of .*kv failed: EIO/),
    });
  }));
