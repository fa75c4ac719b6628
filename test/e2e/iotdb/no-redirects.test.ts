import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";

/** A node learns the other nodes' addresses in the background, so its first responses never have a redirect. */
const WRITES = 50;

it("with rpc_redirect_enable=false, no node sends an IoTDB client to the leader", async () => {
  const state = await startTestCluster({ nodes: 2, flags: { rpc_redirect_enable: "false" } });
  onTestFinished(() => endTestCluster(state));
  const values = Uint8Array.from(Buffer.from("043ff8000000000000", "hex"));
  const request = { device: "root.plant.d1", measurements: ["x"], values, time: 1n };
  for (const { iotdb = "" } of state.nodes) {
    const client = await IotdbClient.connect(iotdb);
    onTestFinished(() => client.close());
    for (let write = 0; write < WRITES; write++) {
      const { code, redirect } = await client.call("insertRecord", { request });
      expect({ code, redirect }).toEqual({ code: 200, redirect: undefined });
    }
  }
});
