import { type DoctorReport, type LeaderSitesReport, operate } from "@ringtide/client";
import { expect, it } from "vitest";
import { SimCluster } from "../src/sim/sim-cluster.ts";
import { seedAddress } from "../src/sim/sim-config.ts";

const SITES = ["far", "east/rack1", "west"];
const LIMIT_MS = 60_000;

async function threeSites() {
  const cluster = new SimCluster({ seed: 1, location: (position) => SITES[position] as string });
  await cluster.form();
  const isLocated = () =>
    cluster.node(1).node?.cluster.members.every(({ location }) => location !== undefined) === true;
  await cluster.runUntil(isLocated, LIMIT_MS, "the nodes record their locations");
  const { net } = cluster.addClientProcess();
  const address = { host: "node2", port: seedAddress("node2").clientPort };
  const ask = <T>(command: Parameters<typeof operate>[1]) =>
    cluster.runFor(operate<T>(address, command, { net }), LIMIT_MS);
  /** The number of groups, with the meta group, that each node leads after 10 s. */
  const led = async () => {
    await cluster.run(10_000);
    return cluster.nodes.map(
      ({ node }) => node?.cluster.localStatus().replicas.filter(({ role }) => role === "leader").length ?? 0,
    );
  };
  return { cluster, ask, led };
}

it("only leader sites lead, also after a restart, unless they are down", async () => {
  const { cluster, ask, led } = await threeSites();
  const report = await ask<LeaderSitesReport>({ do: "setLeaderSites", sites: ["west", "west"] });
  expect(report).toEqual({ sites: ["west"], nodes: [3], groupsElsewhere: [] });
  expect(await led()).toEqual([0, 0, 4]);
  await expect(ask({ do: "lead", group: "data(1,0)", node: 1 })).rejects.toThrow("node 1 is not in a leader site");

  cluster.node(2).losePower();
  const [far = 0, east = 0] = await led();
  expect(far + east).toBe(4);

  // By then, the setting is in a checkpoint.
  await cluster.run(20_000);
  for (const node of cluster.nodes) node.losePower();
  await cluster.form();
  expect(await led()).toEqual([0, 0, 4]);

  await ask({ do: "setLeaderSites", sites: [] });
  expect(await led()).toEqual([1, 1, 2]);
});

it("a distant node is reported as slow only while it is supposed to lead", async () => {
  const { cluster, ask } = await threeSites();
  const notes = async () => (await ask<DoctorReport>({ do: "doctor" })).remarks?.map(({ remark }) => remark) ?? [];
  for (const other of ["node2", "node3"]) cluster.world.network.delay("node1", other, 80);
  await cluster.run(20_000);
  expect(await notes()).toContain("node-slow");
  await expect(ask({ do: "setLeaderSites", sites: ["East"] })).rejects.toThrow(/'East': the sites are east, far/);
  await ask({ do: "setLeaderSites", sites: ["east", "west"] });
  expect(await notes()).not.toContain("node-slow");
});

it("a distant site leads if it is the leader site", async () => {
  const { cluster, ask, led } = await threeSites();
  await ask({ do: "setLeaderSites", sites: ["far"] });
  for (const other of ["node2", "node3"]) cluster.world.network.delay("node1", other, 80);
  await cluster.run(20_000);
  expect(await led()).toEqual([4, 0, 0]);
});

it("a node in a leader site leads again only 30 s after its link has broken", async () => {
  const { cluster, ask, led } = await threeSites();
  await ask({ do: "setLeaderSites", sites: ["east", "west"] });
  cluster.world.network.cutBoth("node2", "node3");
  expect(await led()).toEqual([4, 0, 0]);
  cluster.world.network.healAll();
  expect(await led()).toEqual([4, 0, 0]);
  await cluster.run(20_000);
  expect((await led())[0]).toBe(0);
});
