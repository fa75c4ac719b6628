import { connect } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { refusal } from "../../support/backing-up.ts";
import { caughtUp, endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { send, urlOf } from "../http/support.ts";

const MAX_SERIES = 120_000;
const FIELDS = Array.from({ length: 100 }, (_, i) => `f${i}`);

it("with one tenant at max_series, another creates 10,000 series through line protocol and SQL", async () => {
  const state = await startTestCluster({ flags: { max_series: String(MAX_SERIES) } });
  onTestFinished(() => endTestCluster(state));
  const session = await connect({ addresses: rpcAddresses(state), ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  const write = (db: string, from: number, count: number) => {
    const values = FIELDS.map((name) => `${name}=1`).join();
    const lines = Array.from({ length: count }, (_, i) => `http,request=r${from + i} ${values} 1`);
    return send(`${urlOf(state)}/write?db=${db}&precision=ms`, lines.join("\n"));
  };
  const insert = (device: string) =>
    session.execute(`INSERT INTO ${device}(time, ${FIELDS}) VALUES (1, ${FIELDS.map(() => 1)})`);
  const count = async (path: string) =>
    Number((await (await session.execute(`COUNT TIMESERIES ${path}`)).toArray())[0]?.values[0]);

  for (let from = 0; from < MAX_SERIES / FIELDS.length; from += 100)
    await eventually("the series are created", async () => (await write("big", from, 100)).status === 204);
  await caughtUp(rpcAddresses(state));
  // The cluster may not have switched to its newest version yet.
  await eventually("another tenant creates series", async () => (await write("small", 0, 1)).status === 204);
  expect((await write("small", 1, 49)).status).toBe(204);
  for (let i = 0; i < 50; i++) await insert(`root.small.d${i}`);

  const reason = "has reached max_series (120,000), and root.big holds 120,000 series there; the tag request";
  expect(await write("big", 5000, 1)).toMatchObject({ status: 400, text: expect.stringContaining(reason) });
  expect(await refusal(insert("root.big.d"))).toContain(reason);
  expect([await count("root.big"), await count("root.small")]).toEqual([MAX_SERIES, 10_000]);
  const metrics = await (await fetch(`${urlOf(state)}/metrics`)).text();
  expect(metrics.match(/^ringtide_tenant_rejected\{.* 1$/gm)).toEqual([expect.stringContaining('tenant="root.big"')]);
});
