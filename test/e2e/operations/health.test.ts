import { killNode, type LocalClusterState, restartNode } from "@ringtide/cli";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { runScript, Script } from "../../support/scripts.ts";
import { send, urlOf } from "../http/support.ts";

let cluster: LocalClusterState;

beforeAll(async () => {
  cluster = await startTestCluster();
});
afterAll(() => endTestCluster(cluster));

const nodeFlags = (node: number) => ["-h", rpcAddresses(cluster)[node - 1] ?? ""];
const nodetool = (...args: readonly string[]) => runScript("nodetool.sh", [...nodeFlags(1), ...args]);
const metrics = async () => (await send(`${urlOf(cluster)}/metrics`)).text.split("\n");
const influxHealth = async (): Promise<unknown> => JSON.parse((await send(`${urlOf(cluster, "influx")}/health`)).text);

const PROBES = [
  ["http", "/ready"],
  ["http", "/health"],
  ["http", "/ping"],
  ["influx", "/health"],
  ["influx", "/ping"],
] as const;
const PASSING = [200, 200, 200, 200, 204];
const probe = (query: string) =>
  Promise.all(PROBES.map(([port, path]) => send(`${urlOf(cluster, port)}${path}${query}`)));
const statuses = async (query: string) => (await probe(query)).map(({ status }) => status);

async function expectOnlyWritesToFail(reason: string): Promise<void> {
  for (const query of ["?writes", "?writes=true"])
    await expect
      .poll(() => probe(query))
      .toMatchObject(PROBES.map(() => ({ status: 503, text: expect.stringContaining(reason) })));
  for (const query of ["", "?writes=false"]) expect(await statuses(query)).toEqual(PASSING);
  expect(await influxHealth()).toMatchObject({
    status: "pass",
    message: expect.stringMatching(/^not ready for writes: /),
  });
  expect(await metrics()).toContain("ringtide_ready_for_writes 0");
}

it("a healthy cluster passes all checks, and tolerates one failure", async () => {
  await expect.poll(() => statuses("?writes")).toEqual(PASSING);
  await expect.poll(influxHealth).toMatchObject({ status: "pass", message: "ready for queries and writes" });
  await expect
    .poll(metrics)
    .toEqual(
      expect.arrayContaining([
        "ringtide_tolerable_failures 1",
        "ringtide_under_replicated_groups 0",
        "ringtide_ready_for_writes 1",
      ]),
    );
  await expect.poll(async () => (await nodetool("status")).out).toMatch(/\nwrites survive the loss of 1 node\n$/);
});

it("a read-only cluster is not ready for writes", async () => {
  await send(`${urlOf(cluster)}/sql`, "SET SYSTEM TO READONLY");
  await expectOnlyWritesToFail("the cluster is read-only");
  await send(`${urlOf(cluster)}/sql`, "SET SYSTEM TO WRITABLE");
});

it("wait rejects a timeout that is no duration", async () => {
  expect(await nodetool("wait", "--timeout", "soon")).toMatchObject({
    code: 1,
    err: expect.stringMatching(/^CONFIG_INVALID_VALUE: invalid timeout 'soon'/),
  });
});

it("without one node, the cluster is writable but under-replicated, and wait times out", async () => {
  await killNode(cluster.directory, 3);
  await expect
    .poll(metrics)
    .toEqual(
      expect.arrayContaining([
        "ringtide_tolerable_failures 0",
        "ringtide_under_replicated_groups 4",
        'ringtide_group_missing_replicas{group="data(1,0)"} 1',
      ]),
    );
  const { code, out } = await nodetool("wait", "--timeout", "2", "--json");
  expect([code, JSON.parse(out)]).toMatchObject([1, { isDone: false, tolerableFailures: 0 }]);
  expect(out).toContain("node 3 does not respond");
  await expect.poll(() => statuses("?writes")).toEqual(PASSING);
});

it("without two nodes, the third is not ready for writes, and wait returns when both are back", async () => {
  await killNode(cluster.directory, 2);
  await expectOnlyWritesToFail("cannot reach a majority");
  const waiting = new Script("nodetool.sh", [...nodeFlags(2), "wait"]);
  await expect.poll(() => waiting.err).toContain("waiting: no status from");
  for (const node of [2, 3]) await restartNode(cluster.directory, node);
  expect(await waiting.finished()).toMatchObject({
    code: 0,
    out: "the cluster is fully replicated and at rest\nwrites survive the loss of 1 node\n",
  });
});
