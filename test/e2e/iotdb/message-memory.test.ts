import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";

const MAX_MESSAGE_BYTES = 1024 * 1024;
const PASSWORD = "a long password";
const LONG_STATEMENT = `SHOW VERSION /* ${"x".repeat(900_000)} */`;

it("one user's partly received messages do not disconnect another user, and are released", async () => {
  const state = await startTestCluster({ nodes: 1, flags: { raft_log_buffer_size: String(MAX_MESSAGE_BYTES / 4) } });
  onTestFinished(() => endTestCluster(state));
  const logIn = async (user: string, password = PASSWORD): Promise<IotdbClient> => {
    const client = await IotdbClient.connect(state.nodes[0]?.iotdb ?? "", "V_0_13", { user, password });
    onTestFinished(() => client.close());
    return client;
  };
  const root = await logIn("root", "root");
  for (const user of ["ann", "bob"]) await root.execute(`CREATE USER ${user} '${PASSWORD}'`);

  // Four of these fit into the node's limit.
  const partial = Buffer.alloc(MAX_MESSAGE_BYTES - 1000);
  partial.writeUInt32BE(MAX_MESSAGE_BYTES - 100);
  const slow: IotdbClient[] = [];
  for (let i = 0; i < 5; i++) {
    const client = await logIn("ann");
    client.socket.write(partial);
    slow.push(client);
  }
  await eventually("one of them is disconnected", () => slow.some(({ socket }) => socket.destroyed));
  expect((await (await logIn("bob")).execute(LONG_STATEMENT)).status.code).toBe(200);

  for (const client of slow) client.close();
  await eventually("the first user can send a long message again", async () => {
    const answer = await (await logIn("ann")).execute(LONG_STATEMENT).catch(() => undefined);
    return answer?.status.code === 200;
  });
});
