import { parseAddress, sleep } from "@ringtide/common";
import { clientAddress } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";
import type { Arguments } from "../src/command.ts";
import { forceQuorum, forceText } from "../src/force-quorum.ts";

it("the dry run of force-quorum exits with 1 only if --yes would change something", async () => {
  const { cluster, during, process } = await backingUp({ nodes: 3, flags: { default_replica_num: "1" } });
  const address = parseAddress(clientAddress(cluster.node(0).name));
  const call = { address, addresses: [address], access: { net: process.net }, isJson: false, note: () => undefined };
  const dryRun = (args: Arguments) => during(forceQuorum.run({ ...call, args }));
  cluster.node(2).losePower();
  await during(sleep(process.clock, 10_000));
  expect(await dryRun({})).toMatchObject({ isBad: false, text: expect.stringContaining("stays unavailable") });
  expect(await dryRun({ lost: ["3"] })).toMatchObject({ text: expect.stringMatching(/--lost 3 --accept-loss$/) });
  expect(await dryRun({ acceptLoss: true })).toMatchObject({ isBad: true });
});

it("does not call a node lost whose stale replica the group continues from", () => {
  const report = { silent: [], groups: [{ group: "data(3,0)", node: 3, lastIndex: 6, lost: [3] }], fenced: [] };
  expect(forceText(report, true)).toMatch(/continues from entry 6 of node 3, whose log lacks later entries\n/);
  expect(forceText(report, true)).not.toContain("restart a lost node");
  expect(forceText(report, false)).toMatch(/\ndone$/);
});
