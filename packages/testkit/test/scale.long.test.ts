import { expect, it } from "vitest";
import { measureScale } from "../src/scale/measure.ts";
import { amount } from "../src/testing/index.ts";

const NODES = amount(12, 50);
const PEERS = NODES - 1;

it(`${NODES} nodes stay within their message budgets, and keep serving when one is lost`, async () => {
  const figures = await measureScale(NODES);
  expect(figures).toMatchObject({ groups: NODES, slowWrites: 0, remoteFragments: PEERS, readRequests: PEERS });
  // One heartbeat per peer and 450 ms, and more for the few peers with a common group.
  expect(figures.idleHeartbeats).toBeGreaterThan(PEERS / 0.45);
  expect(figures.idleHeartbeats).toBeLessThanOrEqual(PEERS / 0.45 + 40);
  expect(figures.idleMessages).toBeLessThanOrEqual(amount(100, 300));
  expect(figures.busiestIdleMessages).toBeLessThanOrEqual(amount(130, 300));
  expect(figures.sockets).toBeLessThanOrEqual(PEERS * 11);
  expect(figures.raftMessages).toBeLessThanOrEqual(NODES * 8);
  expect(figures.syncs).toBeLessThanOrEqual(NODES * 3);
  expect(figures.metaMessages).toBeLessThanOrEqual(8);
  expect(figures.stallMs).toBeLessThanOrEqual(3500);
});

it("a query sends one request to each node, however many groups that node leads", async () => {
  const { readRequests, remoteFragments } = await measureScale(4, 3);
  expect(readRequests).toBe(3);
  expect(remoteFragments).toBeGreaterThanOrEqual(6);
});
