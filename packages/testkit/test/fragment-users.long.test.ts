import type { FragmentMemory } from "@ringtide/query";
import { expect, it, vi } from "vitest";
import { SimCluster } from "../src/index.ts";
import { SEED } from "../src/testing/index.ts";

const LIMIT_MS = 120_000;

it.each([
  ["the user of a query", {}, "root"],
  ["no user while the cluster may return to 0.6.0, which cannot read the name", { hold_upgrade_at: "0.6.0" }, ""],
])("a replica charges %s", async (_, flags, user) => {
  const cluster = new SimCluster({ seed: SEED, nodes: 1, changes: {}, flags: { default_replica_num: "1", ...flags } });
  await cluster.form();
  const { session } = await cluster.runFor(cluster.connect(), LIMIT_MS);
  await cluster.runFor(session.execute("INSERT INTO root.p.d(time, v) VALUES (1, 1.5)"), LIMIT_MS);
  const { shares } = (cluster.node(0).node as { readonly queryMemory: object }).queryMemory as FragmentMemory;
  // The fragment ends within one step of virtual time, so the test watches the charges.
  const charges = vi.spyOn(shares, "add");
  const result = await cluster.runFor(session.execute("SELECT v FROM root.p.d"), LIMIT_MS);
  expect(await cluster.runFor(result.toArray(), LIMIT_MS)).toHaveLength(1);
  expect(new Set(charges.mock.calls.map(([name]) => name))).toEqual(new Set([user]));
});
