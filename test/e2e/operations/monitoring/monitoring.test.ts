import { writeFileSync } from "node:fs";
import { addressOf, killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect, tabletFromArrays } from "@ringtide/client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { endTestCluster, ledAtHome, rpcAddresses, startTestCluster } from "../../../support/cluster.ts";
import { beginCopy } from "../../../support/copy-client.ts";
import { compareWithManual } from "../../../support/manual-table.ts";
import { PROJECT } from "../../../support/scripts.ts";
import { boardExpressions, CONF, hasPromtool, metricList, metricsOf, namesIn, promtool, read } from "./support.ts";

let cluster: LocalClusterState;
let page: string;

/** Returns a URL on the first node's monitoring port, which `local-cluster.sh` puts after the client port. */
const url = (path: string) => `http://127.0.0.1:${addressOf(cluster.nodes[0]?.rpc ?? "").port + 1}${path}`;

beforeAll(async () => {
  cluster = await startTestCluster();
  // A change of leader would show in the metrics that the tests compare.
  await ledAtHome(rpcAddresses(cluster));
  const session = await connect({ addresses: rpcAddresses(cluster).slice(0, 1) });
  const columns = [{ name: "s", type: "DOUBLE" as const, values: [1, 2, 3] }];
  await session.insert(tabletFromArrays({ device: "root.a.d", times: [1, 2, 3], columns }));
  await (await session.execute("SELECT * FROM root.a.d")).toArray();
  await session.execute("CREATE STORAGE GROUP root.b");
  await expect(session.execute("nonsense")).rejects.toThrow();
  await beginCopy(cluster.nodes[0]?.dataDirectory ?? "");
  page = await (await fetch(url("/metrics"))).text();
  await session.close();
});

afterAll(() => endTestCluster(cluster));

describe("the monitoring port", () => {
  it("counts client requests, and reports the node's state", () => {
    const samples = page.split("\n").filter((line) => !line.startsWith("#"));
    expect(samples).toEqual(
      expect.arrayContaining([
        "ringtide_inserted_rows_total 3",
        "ringtide_insert_seconds_count 1",
        'ringtide_statement_seconds_count{kind="query"} 1',
        'ringtide_statement_seconds_count{kind="write"} 1',
        'ringtide_failed_calls_total{code="SQL_SYNTAX"} 1',
        "ringtide_ready 1",
        "ringtide_sessions 1",
        "ringtide_disk_level 0",
        'ringtide_replica_has_leader{group="data(1,0)"} 1',
        'ringtide_replica_serves{group="meta"} 1',
      ]),
    );
  });

  it("answers GET and HEAD for its pages, and rejects other requests with a short message", async () => {
    const ask = async (method: string, path: string) => {
      const answer = await fetch(url(path), { method });
      return [answer.status, answer.headers.get("content-type"), await answer.text()];
    };
    const plain = "text/plain; charset=utf-8";
    expect(await ask("GET", "/health")).toEqual([200, plain, "the process works\n"]);
    expect(await ask("GET", "/ready?verbose")).toEqual([200, plain, "ready\n"]);
    expect(await ask("HEAD", "/metrics")).toEqual([200, "text/plain; version=0.0.4; charset=utf-8", ""]);
    expect(await ask("POST", "/ready")).toEqual([405, plain, "method not allowed: use GET or HEAD\n"]);
    const pages: unknown = expect.stringMatching(
      /^no such page; available pages: \/metrics, \/health, [\w ,./{}-]+\n$/,
    );
    expect(await ask("GET", "/<script>")).toEqual([404, plain, pages]);
    expect(await ask("GET", "/constructor")).toEqual([404, plain, pages]);
  });
});

/** `npm run generate -- monitoring` writes the list. */
it("has every metric in the manual", () => {
  compareWithManual(
    "monitoring.md",
    ["<!-- generated metrics -->", "<!-- end of metrics -->"],
    metricList(metricsOf(page)),
  );
});

it("exports every metric that the alerts, the dashboard and the manual mention", () => {
  const known = metricsOf(page).map(({ name }) => name);
  for (const file of [`${CONF}/ringtide-alerts.yml`, `${CONF}/ringtide-board.json`, `${PROJECT}/docs/monitoring.md`]) {
    const names = namesIn(read(file));
    expect(names.length).toBeGreaterThan(10);
    expect(names.filter((name) => !known.includes(name))).toEqual([]);
  }
});

describe.skipIf(!hasPromtool())("Prometheus", () => {
  it("accepts the metrics, the configuration and the alerts, which fire when they should", () => {
    expect(promtool(["check", "metrics"], page)).toBe("");
    expect(promtool(["check", "config", `${CONF}/prometheus.yml`])).toBe("");
    expect(promtool(["test", "rules", `${import.meta.dirname}/alert-cases.yml`])).toBe("");
  });

  it("parses every expression of the dashboard", () => {
    const rules = boardExpressions().map((expr, i) => ({ record: `panel:${i}`, expr }));
    expect(rules.length).toBeGreaterThan(10);
    const file = `${cluster.directory}/board.json`; // promtool reads YAML, and JSON is YAML
    writeFileSync(file, JSON.stringify({ groups: [{ name: "board", rules }] }));
    expect(promtool(["check", "rules", file])).toBe("");
  });
});

it("is not ready while the replicas of the node catch up", async () => {
  for (const node of [1, 2, 3]) await killNode(cluster.directory, node);
  await restartNode(cluster.directory, 1);
  const answer = await fetch(url("/ready"));
  expect([answer.status, await answer.text()]).toEqual([
    503,
    "this node is catching up: its replicas of meta, data(1,0), data(2,0), data(3,0) are behind\n",
  ]);
});
