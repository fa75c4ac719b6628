import { connect } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { sendWithRetries, urlOf } from "../http/support.ts";

it("writes the other lines if series are not created automatically, or a row exceeds a log entry", async () => {
  const flags = { enable_auto_create_schema: "false", raft_log_buffer_size: "65536" };
  const state = await startTestCluster({ nodes: 1, flags });
  onTestFinished(() => endTestCluster(state));
  const session = await connect({ addresses: rpcAddresses(state), ...NO_TIMEOUTS });
  await session.execute("CREATE DATABASE root.db");
  await session.execute("CREATE TIMESERIES root.db.m.s WITH DATATYPE=TEXT");
  const large = Array.from({ length: 40_000 }, (_, i) => Math.sin(i).toFixed(9).slice(-6)).join("");
  const missing = Array.from({ length: 200 }, (_, i) => `m,d=${i} v=1 1`);
  const body = ['m s="a",other=1 1', `m s="${large}" 2`, 'm s="c" 3', ...missing].join("\n");
  const { text } = await sendWithRetries(`${urlOf(state)}/write?db=db&precision=ms`, body);
  expect(text).toMatch(
    /202 lines have errors, 2 points were written.*line 1: series root.db.m.other does not exist.*line 2: /,
  );
  const rows = await (await session.execute("SELECT s FROM root.db.m")).toArray();
  expect(rows.map(({ values }) => values[0])).toEqual(["a", "c"]);
  await session.close();
});
