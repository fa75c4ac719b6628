import { assert } from "@ringtide/common";
import { decodeMessage, jsonRequest, OperateRequest } from "@ringtide/proto";
import { expect, it } from "vitest";
import { exporting } from "./support/exporting.ts";

it("a SyncTool from before 0.6.0 gets no rows until it is upgraded", async () => {
  const { site, sql, create, task, follows, table } = await exporting();
  const net = site.toolMachines[0]?.process?.net;
  assert(net !== undefined, "the SyncTool runs");
  // Changes the SyncTool's requests on the network.
  let changes: object = { takesOverlaps: undefined };
  const connect = net.connect.bind(net);
  net.connect = (...target) => {
    const connection = connect(...target);
    const serverStream = connection.serverStream.bind(connection);
    connection.serverStream = (method, request, options) => {
      const call = JSON.parse(decodeMessage(OperateRequest, request, method).json) as object;
      return serverStream(method, jsonRequest({ ...call, ...changes }), options);
    };
    return connection;
  };
  await sql("INSERT INTO root.a.d(time, s) VALUES (1, 1)");
  await create();
  await task("it waits", ({ subtasks }) => subtasks.some(({ reason }) => reason?.includes("older than release 0.6.0")));
  expect(await table("root.a")).toEqual([]);
  changes = {};
  await follows();
  expect(await table("root.a")).toHaveLength(1);
});
