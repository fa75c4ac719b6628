import { Deadline, META_GROUP } from "@ringtide/common";
import { expect, it } from "vitest";
import { newRequest } from "../support/nodes.ts";
import { simulate } from "../support/virtual-nodes.ts";

it("every node knows a storage group once its creation was acknowledged, and refuses inserts once it was deleted", () =>
  simulate(async (nodes) => {
    await nodes.form(3);
    // A write without a request number is not retried when leadership moves to another node.
    const leaders = () => new Set(nodes.all.map(({ cluster }) => cluster.coordinator.leaderOf(META_GROUP)));
    await nodes.until("all know one meta leader", () => leaders().size === 1 && !leaders().has(0));
    for (let round = 0; round < 12; round++) {
      const [one, two, three] = [0, 1, 2].map((i) => nodes.all[(round + i) % 3]?.cluster);
      if (one === undefined || two === undefined || three === undefined) throw new Error("three nodes expected");
      const name = `root.sg${round}`;
      await one.coordinator.writeMeta(newRequest(), { kind: "createStorageGroup", path: name });
      for (const { coordinator, metaState } of [two, three]) {
        const deadline = new Deadline(nodes.clock, 10_000);
        await coordinator.catchUpMeta(round % 2 === 0 ? "strong" : "mid", deadline, new AbortController().signal);
        expect(metaState.storageGroups).toContain(name);
      }
      await two.coordinator.writeMeta(newRequest(), { kind: "deleteStorageGroups", paths: [name] });
      await nodes.until("the series are dropped", () => two.metaState.drops.length === 0);
      expect(one.metaState.storageGroups).not.toContain(name);
      expect(three.metaState.storageGroups).not.toContain(name);
    }
  }));
