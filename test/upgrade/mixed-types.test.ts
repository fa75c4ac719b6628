import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { connectPinned } from "../robustness/support/pinned-session.ts";
import { refusal } from "../support/backing-up.ts";
import { caughtUp } from "../support/cluster.ts";
import { releasedNodes } from "./support/released-nodes.ts";
import type { UpgradableNode } from "./support/upgradable-node.ts";

/** Enough devices that every group has some. */
const DEVICES = 12;
const FILTERED = "SELECT v FROM root.raw.* WHERE v > 0 ALIGN BY DEVICE";

it("a text among numbers fails a query as before, and is skipped after the last upgrade", async () => {
  const { nodes } = await releasedNodes("24583581");
  const [first, ...others] = nodes as [UpgradableNode, ...UpgradableNode[]];
  await Promise.all(nodes.map((node) => node.start(node === first ? "today" : "released")));
  const session = await connectPinned(first.address, HANG_LIMIT_MS);
  const rows = async () => (await session.execute(FILTERED)).toArray();
  for (let i = 0; i < DEVICES; i++) await session.execute(`INSERT INTO root.raw.d${i}(time, v) VALUES (1, 1.5)`);
  expect(await rows()).toHaveLength(DEVICES);
  await session.execute("INSERT INTO root.raw.odd(time, v) VALUES (1, 'n/a')");
  expect(await refusal(rows())).toMatch(/^SQL_SEMANTIC: .*root.raw.odd.v is TEXT/);

  // The target of the long tag is too long for the released nodes, and the other set is written all the same.
  for (const host of ["a".repeat(1000), "b"])
    await session.execute(`INSERT INTO root.tags.m.host:${host}(time, v) VALUES (1, 1)`);
  const into = "SELECT v INTO root.a_longer_name.m(v) FROM root.tags.m.** ALIGN BY TAGS(host)";
  expect(await refusal(session.execute(into))).toMatch(/^PATH_INVALID: .*INTO has written 1 points/);

  for (const node of others) {
    await node.stop();
    await node.start("today");
    await caughtUp(nodes.map(({ address }) => address));
  }
  await expect.poll(rows).toHaveLength(DEVICES);
  await session.close();
});
