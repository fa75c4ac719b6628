import { RingtideError } from "@ringtide/common";
import { afterEach, beforeEach, expect, it } from "vitest";
import { connect, type Session } from "../src/index.ts";
import { FakeNode } from "./fake-node.ts";
import { type VirtualPorts, virtualPorts } from "./virtual-time.ts";

const nodes: FakeNode[] = [];
let session: Session | undefined;
let ports: VirtualPorts;

beforeEach(() => {
  ports = virtualPorts();
});

afterEach(async () => {
  await session?.close();
  await Promise.all(nodes.splice(0).map((node) => node.stop()));
});

/** A node that rejects the first `refusals` queries with `retryAfterMs`. `atMs` records when each query arrived. */
async function fullNode(refusals: number, retryAfterMs: number) {
  const node = await new FakeNode(ports.net).start();
  nodes.push(node);
  const atMs: number[] = [];
  node.onExecute = async function* () {
    atMs.push(ports.clock.monotonicMs());
    if (atMs.length <= refusals) throw new RingtideError("OVERLOADED", "full", { details: { retryAfterMs } });
    yield { header: { operation: "select" } };
    yield { done: {} };
  };
  return { address: node.address, atMs };
}

it("a query tries another node first when a node is overloaded", async () => {
  const [full, other] = [await fullNode(9, 40_000), await fullNode(0, 0)];
  session = await connect({ ...ports, addresses: [full.address, other.address] });
  await session.execute("SELECT s FROM root.sg.d1");
  expect([full.atMs.length, other.atMs.length]).toEqual([1, 1]);
});

it("a query retries an overloaded node after the delay that the node requests", async () => {
  const full = await fullNode(2, 300);
  session = await connect({ ...ports, addresses: [full.address] });
  await session.execute("SELECT s FROM root.sg.d1");
  const [, second = 0, third = 0] = full.atMs;
  expect(third - second).toBeGreaterThanOrEqual(299);
});

it("a query fails immediately when all nodes are overloaded for longer than its retry timeout", async () => {
  const full = await fullNode(9, 40_000);
  session = await connect({ ...ports, addresses: [full.address] });
  await expect(session.execute("SELECT s FROM root.sg.d1")).rejects.toMatchObject({
    code: "OVERLOADED",
    details: { retryAfterMs: 40_000 },
  });
  expect(full.atMs).toHaveLength(2);
});
