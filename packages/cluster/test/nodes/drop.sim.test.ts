import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { CLUSTER_SESSION, nullLogger, type RequestId } from "@ringtide/common";
import { createMetrics } from "@ringtide/common/node";
import { type Command, encodeCommand } from "@ringtide/engine";
import { describe, expect, it } from "vitest";
import type { MetaState } from "../../src/meta/state.ts";
import { DropTask } from "../../src/tasks/drop-task.ts";
import { simulate } from "../support/virtual-nodes.ts";

const PATH = "root.a";
const create = { kind: "createStorageGroup", path: PATH } as const;
const remove = { kind: "deleteStorageGroups", paths: [PATH] } as const;

describe("dropping a storage group", () => {
  it("keeps the rows of a storage group that was created again when a former leader's drop arrives late", () =>
    simulate(async (nodes) => {
      await nodes.form(1);
      const node = nodes.node(1);
      const { coordinator, metaState } = node.cluster;
      const storage = node.cluster.replica(16)?.storage;
      const request = { session: CLUSTER_SESSION, sequence: 1, acknowledged: 0, retry: false };
      const write = (command: Command, asRequest?: typeof request) =>
        coordinator.write(16, asRequest, () => encodeCommand(asRequest, command));
      const insert = () =>
        write({
          kind: "insertRows",
          rows: [{ device: "root.a.d", time: 1n, measurements: ["s"], values: [{ kind: "integer", value: 1n }] }],
        });
      await coordinator.writeMeta(undefined, create);
      await insert();
      await coordinator.writeMeta(undefined, remove);
      await nodes.until("the series are dropped", () => metaState.drops.length === 0);
      expect(storage?.schema.seriesCount).toBe(0);
      await coordinator.writeMeta(undefined, create);
      await insert();
      await write({ kind: "dropStorageGroup", storageGroup: PATH }, request);
      expect(storage?.schema.seriesCount).toBe(1);
    }));

  it("keeps the rows of a storage group that was created again when a former leader also drops others", () =>
    simulate(async (nodes) => {
      await nodes.form(1);
      const node = nodes.node(1);
      const { coordinator, metaState } = node.cluster;
      await nodes.until("the newest version", () => metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
      const storage = node.cluster.replica(16)?.storage;
      const insert = (device: string) => {
        const values = [{ kind: "integer", value: 1n }] as const;
        const rows = [{ device, time: 1n, measurements: ["s"], values }];
        return coordinator.write(16, undefined, () => encodeCommand(undefined, { kind: "insertRows", rows }));
      };
      await coordinator.writeMeta(undefined, create);
      await coordinator.writeMeta(undefined, remove);
      await nodes.until("the storage group is dropped", () => metaState.drops.length === 0);
      await coordinator.writeMeta(undefined, create);
      await insert("root.a.d");
      await insert("root.b.d");
      const { appliedIndex, clusterVersion, table, deletions } = metaState;
      const drops = [
        { path: PATH, number: 1 },
        { path: "root.b", number: 2 },
      ];
      const state = { drops, appliedIndex, clusterVersion, table, deletions } as unknown as MetaState;
      const ports = { clock: nodes.clock, logger: nullLogger, metrics: createMetrics() };
      new DropTask({ state, coordinator, ...ports, statuses: async () => new Map() }).tick();
      await nodes.until("the other one is dropped", () => storage?.schema.ofDevice("root.b.d").length === 0);
      expect(storage?.schema.ofDevice("root.a.d")).toHaveLength(1);
    }));

  it("drops many storage groups concurrently, and late retries drop nothing", () =>
    simulate(async (nodes) => {
      await nodes.form(1);
      const node = nodes.node(1);
      const { coordinator, metaState } = node.cluster;
      await nodes.until("the newest version", () => metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
      const replica = node.cluster.replica(16);
      const write = (command: Command, asRequest?: RequestId) =>
        coordinator.write(16, asRequest, () => encodeCommand(asRequest, command));
      const paths = Array.from({ length: 1000 }, (_, i) => `root.many${i}`);
      const fill = async () => {
        await Promise.all(paths.map((path) => coordinator.writeMeta(undefined, { kind: "createStorageGroup", path })));
        const values = [{ kind: "integer", value: 1n }] as const;
        const rows = paths.map((path) => ({ device: `${path}.d`, time: 1n, measurements: ["s"], values }));
        await write({ kind: "insertRows", rows });
      };
      await fill();
      await coordinator.writeMeta(undefined, { kind: "deleteStorageGroups", paths });
      await nodes.until("all are dropped", () => metaState.drops.length === 0);
      expect(replica?.storage?.schema.seriesCount).toBe(0);
      await fill();
      for (const sequence of [1, 100, 777, 1000]) {
        const late = { session: CLUSTER_SESSION, sequence, acknowledged: sequence - 1, retry: false };
        await write({ kind: "dropStorageGroup", storageGroup: `root.many${sequence - 1}` }, late).catch(
          () => undefined,
        );
      }
      expect(replica?.storage?.schema.seriesCount).toBe(1000);
    }));
});
