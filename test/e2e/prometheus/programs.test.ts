/** Prometheus and vmagent write to a node. A second Prometheus has no data of its own, and reads from that node. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { hasProgram, type PromSeries, promQuery, startPrometheus, startVmagent } from "../../support/prometheus.ts";
import { temporaryDirectory } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { send, urlOf } from "../http/support.ts";

const SCRAPES = 12;
/** Sums depend on the order of their series in the last digits. */
const DIGITS = 10;

const QUERIES = [
  "up",
  'up{job="exporter"}',
  'up{job!="exporter"}',
  'up{job=~"node|self"}',
  'up{job!~"n.*"}',
  'up{job=~"xporter"}',
  'up{missing=""}',
  '{job="exporter"}',
  '{job="node"}',
  '{__name__=~"go_.*"}',
  '{__name__=~"pod_.*|odd", __name__!="odd"}',
  '{__name__!~"go_.*|prometheus_.*", job="self"}',
  "count by (job) ({__name__=~'.+'})",
  "pod_load",
  "sum(pod_load)",
  "count(pod_load)",
  "count_over_time(pod_load[5s])",
  "last_over_time(pod_load[5s])",
  "timestamp(pod_load)",
  "pod_load unless pod_load offset 2s",
  'absent(pod_load{pod="p3-0"})',
  "special",
  "special != special",
  "max_over_time(special[4s])",
  "sum(special)",
  "odd",
  'odd{text="a.b"}',
  'odd{text="say \\"hi\\""}',
  'odd{text="two\\nlines"}',
  'odd{text=~"two.lines|a.b"}',
  'odd{text=~"(?s)two.lines"}',
  'odd{text!~".*\\\\\\\\.*"}',
  'odd{time="t", value="v", device="sda"}',
  'odd{device=""}',
  "rate(requests_total[4s])",
  "irate(requests_total[4s])",
  "increase(requests_total[6s])",
  "resets(requests_total[10s])",
  "sum by (code) (rate(requests_total[4s]))",
  "requests_total offset 3s",
  "max_over_time(rate(requests_total[3s])[5s:1s])",
  "requests_total / on (job) group_left up",
  "histogram_quantile(0.9, rate(latency_seconds_bucket[4s]))",
  'latency_seconds_bucket{le="+Inf"}',
  "latency_seconds_sum / latency_seconds_count",
  'go_gc_duration_seconds{quantile="0.5"}',
  "deriv(process_cpu_seconds_total[6s])",
  "quantile_over_time(0.5, scrape_duration_seconds[6s])",
  'label_replace(up, "host", "$1", "instance", "(.*):.*")',
  "job:requests:sum",
];

/** The page of the exporter at its nth scrape. Its pods are replaced every three scrapes, and a counter restarts. */
function pageAt(n: number): string {
  const pods = Array.from({ length: 5 }, (_, i) => `pod_load{pod="p${Math.floor(n / 3)}-${i}"} 100`);
  const texts = ["a.b", 'say \\"hi\\"', "two\\nlines", "back\\\\slash", "é🌡 `*` %3A:"];
  const buckets = ["0.1", "1.0", "+Inf"].map((le, i) => `latency_seconds_bucket{le="${le}"} ${n * (5 + 2 * i)}`);
  return `${[
    ...pods,
    ...texts.map((text) => `odd{text="${text}"} ${n}`),
    `odd{time="t",value="v",device="sda",empty=""} ${n}`,
    ...["NaN", "+Inf", "-Inf", n % 2 === 0 ? "NaN" : "1"].map((value, i) => `special{i="${i}"} ${value}`),
    `requests_total{code="200"} ${(n % 8) * 7}`,
    `requests_total{code="500"} ${n * 0.1}`,
    ...buckets,
    `latency_seconds_sum ${n * 1.7}`,
    `latency_seconds_count ${n * 9}`,
  ].join("\n")}\n`;
}

async function startExporter(): Promise<{ readonly address: string; readonly scrapes: () => number }> {
  let scrapes = 0;
  const server = createServer((_, response) => response.end(pageAt(++scrapes)));
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  return { address: `127.0.0.1:${port}`, scrapes: () => scrapes };
}

const job = (name: string, address: string): object => ({ job_name: name, static_configs: [{ targets: [address] }] });

/** Prometheus sends −0 as 0. */
function rounded(all: readonly PromSeries[]): readonly object[] {
  return all.map(({ metric, values }) => ({
    metric,
    values: values.map(([seconds, value]) => [
      seconds,
      value.endsWith("Inf") ? value : Number(value).toPrecision(DIGITS),
    ]),
  }));
}

it.runIf(hasProgram("prometheus"))("an empty Prometheus gives the same answers as the one that wrote", async () => {
  const url = urlOf(await sharedCluster({ nodes: 1 }));
  const exporter = await startExporter();
  const rules = join(temporaryDirectory(), "rules.yml");
  const rule = { record: "job:requests:sum", expr: "sum by (job) (requests_total)" };
  writeFileSync(rules, JSON.stringify({ groups: [{ name: "sums", rules: [rule] }] }));
  const global = { scrape_interval: "1s", evaluation_interval: "1s", external_labels: { site: "north" } };
  const queue = { min_shards: 4, max_shards: 4, max_samples_per_send: 200, batch_send_deadline: "200ms" };
  const writer = await startPrometheus((own) => ({
    global,
    rule_files: [rules],
    scrape_configs: [job("self", own), job("node", new URL(url).host), job("exporter", exporter.address)],
    remote_write: [{ url: `${url}/api/v1/write`, queue_config: queue, metadata_config: { send_interval: "5s" } }],
  }));
  const readerFor = (site: string) =>
    startPrometheus(() => ({ global: { external_labels: { site } }, remote_read: [{ url: `${url}/api/v1/read` }] }));
  const start = Math.floor(Date.now() / 1000);
  const reader = await readerFor("north");
  const stranger = await readerFor("south");
  await eventually("the exporter was scraped often enough", () => exporter.scrapes() >= SCRAPES);
  const range = { start, end: Math.floor(Date.now() / 1000), step: 0.5 };
  const everything = { query: '{__name__=~".+"}[1h]', time: range.end };
  await eventually("the queue has passed the end of the range", async () => {
    const sentSeconds = await writer.metric("prometheus_remote_storage_queue_highest_sent_timestamp_seconds");
    if (Number.isNaN(sentSeconds) || sentSeconds < range.end + 2) return false;
    return isDeepStrictEqual(
      await promQuery(reader, "query", everything),
      await promQuery(writer, "query", everything),
    );
  });

  expect(QUERIES).toHaveLength(50);
  const empty: string[] = [];
  for (const query of QUERIES) {
    const expected = await promQuery(writer, "query_range", { query, ...range });
    expect(rounded(await promQuery(reader, "query_range", { query, ...range })), query).toEqual(rounded(expected));
    if (expected.length === 0) empty.push(query);
  }
  expect(empty).toEqual(['up{job=~"xporter"}']);
  // Without stale markers, the pods that have ended would count for five more minutes.
  const [load] = await promQuery(reader, "query_range", { query: "sum(pod_load)", ...range });
  expect(new Set(load?.values.map(([, value]) => value))).toEqual(new Set(["500"]));
  expect(await promQuery(stranger, "query_range", { query: "up", ...range })).toEqual([]);
  expect(await writer.metric("prometheus_remote_storage_shards")).toBe(4);
  expect(await writer.metric("prometheus_remote_storage_samples_failed_total"), writer.log()).toBe(0);
});

it.runIf(hasProgram("vmagent"))("vmagent writes samples and stale markers", async () => {
  const url = urlOf(await sharedCluster({ nodes: 1 }));
  const { address } = await startExporter();
  const config = { global: { scrape_interval: "1s" }, scrape_configs: [job("exporter", address)] };
  const agent = await startVmagent(config, `${url}/api/v1/write?db=agent`);
  const select = "SELECT max_value(value), count(stale) FROM root.agent.pod_load.** WHERE TAGS(pod) = 'p0-1'";
  await eventually("a pod has ended", async () => /\n100(\.0)?,1\s*$/.test((await send(`${url}/sql`, select)).text));
  expect(await agent.metric("vmagent_remotewrite_packets_dropped_total"), agent.log()).toBe(0);
});
