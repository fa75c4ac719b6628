import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { connectPinned } from "../../robustness/support/pinned-session.ts";
import { UPGRADE_CASES } from "../cases/index.ts";
import { PREVIOUS } from "../support/releases.ts";
import { MixedCluster } from "./mixed-cluster.ts";
import {
  addNode,
  replaceFirstNode,
  replaceLastNode,
  replaceSecondNode,
  type Site,
  startPipelines,
  useUpgradedCluster,
} from "./scenario.ts";

let cluster: MixedCluster;
let site: Site;

function declareCases(phase: "before" | "whileMixed" | "after", upgradedNodes: number): void {
  for (const one of UPGRADE_CASES) {
    const run = one[phase];
    if (run === undefined) continue;
    if (phase === "whileMixed" && (one.upgradedNodes ?? 1) !== upgradedNodes) continue;
    it(`case ${one.name}: ${phase}`, async () => {
      // The steps of the scenario have done this, unless the case runs alone.
      await cluster.upgradeFirst(upgradedNodes);
      const [first, second, last] = cluster.seeds;
      const session = await connectPinned(first.rpc, HANG_LIMIT_MS);
      onTestFinished(() => session.close());
      await run({ cluster, first, second, last, session });
      expect(cluster.failures).toEqual([]);
    });
  }
}

describe(`a cluster of ${PREVIOUS.number}`, () => {
  beforeAll(async () => {
    cluster = new MixedCluster({ hasSensors: true });
    await cluster.start();
  });
  afterAll(() => cluster.end());

  declareCases("before", 0);
  it("serves its load with one node upgraded, with no rejected request or wrong result", () =>
    replaceFirstNode(cluster));
  declareCases("whileMixed", 1);
  it("syncs, exports and backs up", async () => {
    site = await startPipelines(cluster);
  });
  it("restarts a released node and upgrades the second one under load", () => replaceSecondNode(cluster));
  declareCases("whileMixed", 2);
  it("finishes its upgrade under load, with no rejected request, lost or duplicate row, or wrong result", () =>
    replaceLastNode(cluster));
  it("has lost and doubled nothing that line protocol and MQTT sent during the upgrade", () => cluster.checkSensors());
  it("then keeps working, and its sync and export have every row once", () => useUpgradedCluster(site));
  declareCases("after", 3);
  it("then adds a node under the same load, and has every row", () => addNode(cluster));
});
