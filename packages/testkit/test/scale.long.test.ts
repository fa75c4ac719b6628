import { expect, it } from "vitest";
import { measureScale } from "../src/scale/measure.ts";

it("50 nodes stay within their message budgets, and keep serving when one is lost", async () => {
  const figures = await measureScale(50);
  expect(figures).toMatchObject({ groups: 50, slowWrites: 0, remoteFragments: 49, readRequests: 49 });
  expect(figures.idleHeartbeats).toBeGreaterThan(49 * 2);
  expect(figures.idleHeartbeats).toBeLessThanOrEqual(140);
  expect(figures.busiestIdleMessages).toBeLessThanOrEqual(300);
  expect(figures.sockets).toBeLessThanOrEqual(49 * 10);
  expect(figures.raftMessages).toBeLessThanOrEqual(50 * 8);
  expect(figures.syncs).toBeLessThanOrEqual(50 * 3);
  expect(figures.metaMessages).toBeLessThanOrEqual(8);
  expect(figures.stallMs).toBeLessThanOrEqual(3500);
});

it("a query sends one request to each node, however many groups that node leads", async () => {
  const { readRequests, remoteFragments } = await measureScale(4, 3);
  expect(readRequests).toBe(3);
  expect(remoteFragments).toBeGreaterThanOrEqual(6);
});
