/** Prometheus writes to three nodes while a leader is killed, and while the cluster is read-only. */
import { isDeepStrictEqual } from "node:util";
import { eventually, letTimePass } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { send } from "../../e2e/http/support.ts";
import { httpUrlOf, ProtocolCluster } from "../../robustness/support/protocol-cluster.ts";
import { hasProgram, promQuery, startPrometheus } from "../../support/prometheus.ts";

const READ_ONLY_MS = 60_000;

it.runIf(hasProgram("prometheus"))("no sample is missing after kill -9 of leaders, or in read-only mode", async () => {
  const nodes = await ProtocolCluster.start({});
  const { cluster } = nodes;
  onTestFinished(() => cluster.end());
  const url = httpUrlOf(cluster.node(1));
  const queue = { min_shards: 4, max_shards: 4, batch_send_deadline: "200ms" };
  const writer = await startPrometheus((own) => ({
    global: { scrape_interval: "1s" },
    scrape_configs: [{ job_name: "self", static_configs: [{ targets: [own] }] }],
    remote_write: [{ url: `${url}/api/v1/write`, queue_config: queue }],
  }));
  const reader = await startPrometheus(() => ({ remote_read: [{ url: `${httpUrlOf(cluster.node(3))}/api/v1/read` }] }));
  const caughtUp = (): Promise<void> => {
    const seconds = Date.now() / 1000 + 2;
    const sent = () => writer.metric("prometheus_remote_storage_queue_highest_sent_timestamp_seconds");
    return eventually("Prometheus has sent newer samples", async () => (await sent()) > seconds);
  };
  await caughtUp();

  // Prometheus sends to node 1, and node 2 gets its rows from there.
  for (const node of [cluster.node(2), cluster.node(1)]) {
    const leads = async () =>
      (await cluster.status()).groups.some(({ group, leader }) => group !== "meta" && leader === node.number);
    await eventually(`node ${node.number} leads a data group`, leads);
    await node.kill();
    await (node.number === 1 ? letTimePass(3000) : caughtUp());
    await nodes.start([node]);
    await caughtUp();
  }
  const retried = await writer.metric("prometheus_remote_storage_samples_retried_total");
  expect((await send(`${url}/sql`, "SET SYSTEM TO READONLY")).status).toBe(200);
  await letTimePass(READ_ONLY_MS);
  expect(await writer.metric("prometheus_remote_storage_samples_retried_total")).toBeGreaterThan(retried);
  expect((await send(`${url}/sql`, "SET SYSTEM TO WRITABLE")).status).toBe(200);

  const everything = { query: '{job="self"}[1h]', time: Math.floor(Date.now() / 1000) };
  await caughtUp();
  const expected = await promQuery(writer, "query", everything);
  await eventually("all samples have arrived", async () =>
    isDeepStrictEqual(await promQuery(reader, "query", everything), expected),
  );
  const samples = expected.reduce((sum, { values }) => sum + values.length, 0);
  console.log(`${samples} samples of ${expected.length} series are equal`);
  expect(samples).toBeGreaterThan(10_000);
  expect(await writer.metric("prometheus_remote_storage_samples_failed_total"), writer.log()).toBe(0);
});
