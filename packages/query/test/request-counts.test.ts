import { DataType } from "@ringtide/tsfile";
import { expect, it } from "vitest";
import type { NaiveSeries } from "./support/naive-reader.ts";
import { TestCluster } from "./support/test-cluster.ts";

const HOSTS = 300;
const SERIES: readonly NaiveSeries[] = Array.from({ length: HOSTS }, (_, host) => ({
  device: `root.site.cpu.host:h${host}`,
  measurement: "v",
  type: DataType.DOUBLE,
  points: [{ time: 1n, value: host }],
}));

class CountingCluster extends TestCluster {
  requests = 0;

  override run(...call: Parameters<TestCluster["run"]>): ReturnType<TestCluster["run"]> {
    this.requests++;
    return super.run(...call);
  }
}

/** Each request is a round trip to a replica. The cluster has three groups. */
it.each([
  { sql: "SELECT v FROM root.site.cpu.host:h0", rows: 1, maxRequests: 1 },
  { sql: "SELECT time, v FROM root.site.cpu.host:h0", rows: 1, maxRequests: 2 },
  { sql: "SELECT avg(v) FROM root.site.cpu.** ALIGN BY TAGS(host)", rows: HOSTS, maxRequests: 4 },
  { sql: "SELECT avg(v) FROM root.site.cpu.** GROUP BY TAGS(host)", rows: HOSTS, maxRequests: 13 },
  { sql: "SELECT avg(v * 2) FROM root.site.cpu.** GROUP BY TAGS(host)", rows: HOSTS, maxRequests: 17 },
])("$sql sends at most $maxRequests requests to replicas", async ({ sql, rows, maxRequests }) => {
  const { readers } = TestCluster.naive(SERIES, ["root.site"]);
  const cluster = new CountingCluster([...readers.values()], ["root.site"]);
  expect((await cluster.rows(sql)).rows).toHaveLength(rows);
  expect(cluster.requests).toBeGreaterThan(0);
  expect(cluster.requests).toBeLessThanOrEqual(maxRequests);
});
