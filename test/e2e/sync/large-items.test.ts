import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { greet, rowsOf, Sender, syncConnection } from "../../support/sync-client.ts";

const ROWS = 1300;
const NAMES = Array.from({ length: 10 }, (_, i) => `s${i}`);

let state: LocalClusterState;
beforeAll(async () => {
  state = await startTestCluster({ nodes: 1, flags: { raft_log_buffer_size: "65536" } });
});
afterAll(() => endTestCluster(state));

it("splits rows over several log entries when widening their type makes them too large for one", async () => {
  const session = await connect({ addresses: [state.nodes[0]?.rpc ?? ""] });
  await session.execute(`INSERT INTO root.wide.d(time, ${NAMES}) VALUES (-1, ${NAMES.map(() => 0.5)})`);
  const connection = syncConnection(addressOf(state.nodes[0]?.sync ?? ""));
  await greet(connection);
  const sender = new Sender(connection);
  const times = Array.from({ length: ROWS }, (_, i) => BigInt(i));
  const random = new SeededRandom(SEED);
  const values = times.map(() => Math.fround(random.unit()));
  const columns = Object.fromEntries(NAMES.map((name) => [name, ["FLOAT", values] as const]));
  const item = rowsOf({ major: 2 ** 33, minor: 2 ** 28 }, "root.wide.d", times, columns);
  const begun = sender.range({ end: { index: 5, name: 1 } });
  const taken = sender.items([item]);
  expect((await begun).error).toBeNull();
  expect(await taken).toMatchObject({ error: null, affected: ROWS, refused: [] });
  const rows = await (await session.execute("SELECT count(s9), max_value(s9) FROM root.wide.d")).toArray();
  expect(rows[0]?.values.map(Number)).toEqual([ROWS + 1, Math.max(...values)]);
  connection.close();
  await session.close();
});
