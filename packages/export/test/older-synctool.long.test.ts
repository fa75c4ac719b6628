import { assert } from "@ringtide/common";
import { decodeMessage, jsonRequest, OperateRequest } from "@ringtide/proto";
import { openBlock } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import { entriesOf } from "../src/packs.ts";
import { exporting } from "./support/exporting.ts";

it.each([
  ["of release 0.3.0", { encoderVersion: undefined }, 2],
  ["of this release", {}, 3],
])("a SyncTool %s gets blocks of an encoder version that it reads", async (_, changes, expected) => {
  const { site, session, during, sql, create, follows } = await exporting();
  const net = site.toolMachines[0]?.process?.net;
  assert(net !== undefined, "the SyncTool runs");
  // Changes the SyncTool's requests on the network, and notes what arrives.
  const versions: number[] = [];
  const connect = net.connect.bind(net);
  net.connect = (...target) => {
    const connection = connect(...target);
    const serverStream = connection.serverStream.bind(connection);
    connection.serverStream = async function* (method, request, options) {
      const call = JSON.parse(decodeMessage(OperateRequest, request, method).json) as object;
      for await (const pack of serverStream(method, jsonRequest({ ...call, ...changes }), options)) {
        for (const entry of entriesOf(pack))
          if (entry.kind === "rows" && entry.table === "root.a") versions.push(openBlock(entry.block).encoderVersion);
        yield pack;
      }
    };
    return connection;
  };
  const times = Array.from({ length: 3000 }, (_, i) => i);
  for (const from of [0, times.length]) {
    const values = times.map((i) => Math.fround(Math.sqrt(1000 + i + ((i * i) % 7))));
    const columns = [{ name: "s", type: "DOUBLE", values }] as const;
    await during(session.insert({ device: "root.a.d", times: times.map((i) => from + i), columns }));
    await sql("FLUSH");
  }
  await sql("FULL MERGE");
  await site.cluster.run(10_000);
  await create();
  await follows();
  expect(Math.max(...versions)).toBe(expected);
});
