import { addressOf, killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { letTimePass } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { greet, rowsOf, Sender, syncConnection } from "../../support/sync-client.ts";

const RANGE = { feed: 1, end: { index: 5, name: 1 } };
const rowsAt = (minor: number) =>
  rowsOf({ major: 2 ** 33, minor }, "root.waits.d", [BigInt(minor)], { s: ["DOUBLE", [minor]] });

async function senderTo({ nodes }: LocalClusterState): Promise<Sender> {
  const connection = syncConnection(addressOf(nodes[0]?.sync ?? ""));
  onTestFinished(() => connection.close());
  await greet(connection, RANGE);
  return new Sender(connection);
}

it("waits while a group has no leader, and then stores the rows once", async () => {
  const state = await startTestCluster({ nodes: 2, replicas: 2 });
  onTestFinished(() => endTestCluster(state));
  const sender = await senderTo(state);
  expect((await sender.range(RANGE)).error).toBeNull();
  await killNode(state.directory, 2);
  const answers = [1, 2, 3].map((minor) => sender.items([rowsAt(minor)]));
  await letTimePass(1000);
  await restartNode(state.directory, 2);
  for (const answer of answers) expect((await answer).error).toBeNull();
  const session = await connect({ addresses: state.nodes.map(({ rpc }) => rpc) });
  const rows = await (await session.execute("SELECT count(s), sum(s) FROM root.waits.d")).toArray();
  expect(rows.map(({ values }) => values.map(Number))).toEqual([[3, 6]]);
  await session.close();
});

it("reports DISK_FULL after waiting, and accepts nothing", async () => {
  const state = await startTestCluster({ nodes: 1, flags: { disk_low_water_bytes: String(2 ** 50) } });
  onTestFinished(() => endTestCluster(state));
  const sender = await senderTo(state);
  const begun = sender.range(RANGE);
  const answers = [1, 2].map((minor) => sender.items([rowsAt(minor)]));
  for (const answer of [begun, ...answers]) expect((await answer).error?.code).toBe("DISK_FULL");
});
