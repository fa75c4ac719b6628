import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { LINK_ADDRESS } from "../../support/sites.ts";
import { greet, syncConnection } from "../../support/sync-client.ts";

let state: LocalClusterState;
const flags = { ip_white_list: "127.0.0.1" };
beforeAll(async () => {
  state = await startTestCluster({ nodes: 1, flags });
});
afterAll(() => endTestCluster(state));

const endpoint = () => addressOf(state.nodes[0]?.sync ?? "");
const log = () => readFileSync(state.nodes[0]?.logFile ?? "", "utf8");

it.each([
  ["with framed messages", [0, 0, 0, 30, 0x80, 1, 0, 1, 0, 0, 0, 5]],
  ["with unframed messages", [0x80, 1, 0, 1, 0, 0, 0, 5]],
])("disconnects an Apache IoTDB sync client %s, and logs what to do", async (_, bytes) => {
  const before = log().length;
  const { host, port } = endpoint();
  const socket = connect(port, host);
  socket.resume();
  socket.write(Uint8Array.from(bytes));
  await once(socket, "close");
  await expect.poll(() => log().slice(before)).toContain("like Apache IoTDB's sync client and pipes");
});

it("disconnects a caller whose address is not in the allowlist, and logs the address", async () => {
  const before = log().length;
  const socket = connect({ ...endpoint(), localAddress: LINK_ADDRESS });
  socket.on("error", () => undefined).resume(); // it may be reset
  await new Promise((resolve) => socket.on("close", resolve));
  await expect.poll(() => log().slice(before)).toContain("its address is not in the port's allowlist");
  expect(log().slice(before)).toContain(LINK_ADDRESS);
});

it("keeps serving Ringtide sync clients", async () => {
  const connection = syncConnection(endpoint());
  expect((await greet(connection)).clusterName).not.toBe("");
  connection.close();
});
