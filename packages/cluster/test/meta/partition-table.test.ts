import type { FormationRecord } from "@ringtide/cluster";
import { expect, it } from "vitest";
import { PartitionTable } from "../../src/meta/partition-table.ts";

const FORMATION: FormationRecord = {
  clusterUuid: "c",
  clusterName: "test",
  members: [{ id: 1, uuid: "u1", addresses: { host: "h", metaPort: 1, dataPort: 2, clientPort: 3 } }],
  replicas: 1,
  groupsPerHeader: 1,
  slotStrategy: { name: "device-hash", slotCount: 100, salt: 1 },
  precision: "ms",
};

it("lists the splits that a group descends from, with all their parts", () => {
  const formed = PartitionTable.formed(FORMATION);
  const [{ group: first } = { group: 0 }] = formed.groups;
  const once = formed.planSplit(3, 10).split(first, 50);
  const twice = once.planSplit(2, 20);
  const [[, ofFirst = 0] = [], [, ofSecond = 0] = []] = [first, 10].map((group) =>
    twice.plan(group)?.parts?.map((part) => part.group),
  );
  const table = twice.split(10, 70).split(first, 90);
  const firstSplit = { group: first, epoch: 50, parts: [10, 11] };
  expect(formed.splitsOf(first)).toEqual([]);
  expect(once.splitsOf(11)).toEqual([firstSplit]);
  expect(table.splitsOf(first)).toEqual([firstSplit, { group: first, epoch: 90, parts: [ofFirst] }]);
  expect(table.splitsOf(10)).toEqual([{ group: 10, epoch: 70, parts: [ofSecond] }, firstSplit]);
  expect(table.splitsOf(ofSecond)).toEqual([{ group: 10, epoch: 70, parts: [ofSecond] }, firstSplit]);
});
