import { nullLogger } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { expect, it } from "vitest";
import { Losses } from "../../src/repair/losses.ts";

const FILE = "16-0000000000000005.tsfile";

/** A node that leads these groups. All of them have the damaged file. */
function lossesIn(groups: readonly number[], salvaged: (group: number, lossId: string | undefined) => void): Losses {
  const raft = { stopped: undefined, isSuspended: false, status: () => ({ firstIndex: 1, lastIndex: 9 }) };
  const files = () => [{ name: FILE }];
  const replicas = groups.map((group) => ({
    raft,
    storage: { group, files, damagedFiles: files, verify: async () => undefined },
  }));
  const lost = {
    salvage: async (group: number, _name: string, _peers: unknown, lossId: string | undefined) => {
      salvaged(group, lossId);
      return { points: 2, wholePoints: 1, losses: [], others: 0, lossId: "a", file: undefined };
    },
  };
  const status = { replicas: groups.map((group) => ({ group, role: "leader" })) };
  return new Losses({
    ...{ self: 1, clock: systemClock, logger: nullLogger, replicas, lostFiles: lost },
    membership: { list: [{ id: 1 }] },
    metaState: { membersOf: () => [1] },
    statuses: async () => new Map([[1, status]]),
  } as unknown as ConstructorParameters<typeof Losses>[0]);
}

it("accepts nothing when the group has split since the loss was shown", async () => {
  const { lossId } = await lossesIn([16], () => undefined).accept({
    file: FILE,
    lossId: undefined,
    losesOthers: false,
  });
  const salvaged: number[] = [];
  const later = lossesIn([16, 17], (group) => salvaged.push(group));
  await expect(later.accept({ file: FILE, lossId, losesOthers: false })).rejects.toMatchObject({
    code: "LOSS_REFUSED",
  });
  expect(salvaged).toEqual([]);
});
