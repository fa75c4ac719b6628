import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import type { Connection } from "@ringtide/common";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { greet, SOURCE, syncConnection } from "../../support/sync-client.ts";

let state: LocalClusterState;
let session: Session;
beforeAll(async () => {
  state = await startTestCluster({ nodes: 2, replicas: 1 });
  session = await connect({ addresses: [state.nodes[0]?.rpc ?? ""] });
  await session.execute("CREATE USER factory 'factory7'");
});
afterAll(async () => {
  await session?.close();
  await endTestCluster(state);
});

function endpoint(node: number) {
  return addressOf(state.nodes[node - 1]?.sync ?? "");
}

function as(user: string, password: string): Connection {
  const connection = syncConnection(endpoint(1), user, password);
  onTestFinished(() => connection.close());
  return connection;
}

async function storageGroups(): Promise<unknown[]> {
  return (await (await session.execute("SHOW STORAGE GROUP")).toArray()).map(({ values }) => values[0]);
}

it("accepts a source cluster, lists the other nodes, and creates its storage groups", async () => {
  const welcome = await greet(as("root", "root"), { storageGroups: ["root.line1", "root.line2.cell"] });
  expect(welcome.protocol).toBe(4);
  expect((await greet(as("root", "root"), { feed: 0 })).clusterUuid).toBe(welcome.clusterUuid);
  // The welcome omits a node that responds late.
  const otherNodes = async () => (await greet(as("root", "root"), { feed: 0 })).nodes;
  await expect.poll(otherNodes).toEqual([{ nodeId: expect.any(Number) as number, address: state.nodes[1]?.sync }]);
  expect(await storageGroups()).toEqual(expect.arrayContaining(["root.line1", "root.line2.cell"]));
});

it("only identifies itself to a sync client whose change feed is for another target cluster", async () => {
  const connection = as("root", "root");
  const astray = { feed: 77, targetPath: "root.astray", storageGroups: ["root.astray.line1"] };
  const { clusterUuid } = await greet(connection, { ...astray, centreUuid: "another" });
  expect(await storageGroups()).not.toContain("root.astray.line1");
  // If the first greeting had registered this feed, a second one with another path would be rejected.
  await greet(connection, {
    feed: 77,
    targetPath: "root.meant",
    storageGroups: ["root.meant.a"],
    centreUuid: clusterUuid,
  });
  expect(await storageGroups()).toContain("root.meant.a");
});

it("requires a password, and privileges only on the target path", async () => {
  await expect(greet(as("factory", "wrong"))).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  const connection = as("factory", "factory7");
  const wanted = { feed: 2, targetPath: "root.f7", storageGroups: ["root.f7.line1"] };
  const needs = ["INSERT_TIMESERIES", "CREATE_TIMESERIES", "SET_STORAGE_GROUP"];
  for (const privilege of needs) {
    await expect(greet(connection, wanted)).rejects.toMatchObject({ code: "NO_PERMISSION", details: { privilege } });
    await session.execute(`GRANT USER factory PRIVILEGES ${privilege} ON root.f7`);
  }
  await greet(connection, wanted);
  await session.execute("REVOKE USER factory PRIVILEGES SET_STORAGE_GROUP ON root.f7");
  await greet(connection, wanted); // there is nothing left to create
  await expect(greet(connection, { targetPath: "root.f8" })).rejects.toMatchObject({ code: "NO_PERMISSION" });
});

it("rejects incompatible source clusters, and says why", async () => {
  const connection = as("root", "root");
  const { clusterUuid } = await greet(connection);
  const below = { passesOn: [{ clusterUuid, path: "root.centre" }] };
  const refused = [
    [{ protocolMin: 5, protocolMax: 6 }, "UNSUPPORTED", "protocol 5 to 6"],
    [{ protocolMax: 3 }, "UNSUPPORTED", "older than release 0.6.0: upgrade the source"],
    [{ precision: "ns" }, "CONFIG_MISMATCH", "timestamp_precision is ns in cluster edge"],
    [{ clusterUuid }, "CONFIG_CONFLICT", "to itself"],
    [{ ...below, storageGroups: ["root.a", "root.centre.x"] }, "CONFIG_CONFLICT", "root.centre.x"],
    [{ ...below, targetPath: "root.f7", storageGroups: ["root.f7.centre"] }, "CONFIG_CONFLICT", "root.f7.centre"],
    [{ feed: 3, targetPath: "root.f7", storageGroups: ["root.f8"] }, "PATH_INVALID", "root.f8"],
    [{ targetPath: "root.f8" }, "SOURCE_MISMATCH", "not to root.f8"],
    [{ targetPath: "root.*" }, "PATH_INVALID", "root.*"],
    [{ clusterUuid: "another", clusterName: "other" }, "SOURCE_MISMATCH", "cluster edge already uses"],
  ] as const;
  for (const [greeting, code, part] of refused) {
    const message = expect.stringContaining(part) as string;
    await expect(greet(connection, greeting)).rejects.toMatchObject({ code, message });
  }
  // Clusters may back each other up, if each sends only its own data.
  await greet(connection, { ...SOURCE, ...below, storageGroups: ["root.a"] });
  expect(await storageGroups()).not.toContain("root.centre.x");
});
