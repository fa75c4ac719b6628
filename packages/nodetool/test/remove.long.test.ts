import { parseAddress, sleep } from "@ringtide/common";
import { clientAddress } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";
import { remove } from "../src/remove.ts";

it("says why it waits when the node to remove is down and has a group's only copy", async () => {
  const { cluster, during, process } = await backingUp({ nodes: 3, flags: { default_replica_num: "1" } });
  const address = parseAddress(clientAddress(cluster.node(0).name));
  const call = { address, addresses: [address], access: { net: process.net }, isJson: false };
  cluster.node(2).losePower();
  await during(sleep(process.clock, 10_000));
  // The error ends the wait, which runs on the real clock.
  const note = (text: string): void => {
    throw new Error(`note: ${text}`);
  };
  await expect(during(remove.run({ ...call, note, args: { node: "3" } }))).rejects.toThrow(
    /^note: waiting up to 60 s .*node 3 has the only copy/,
  );
});
