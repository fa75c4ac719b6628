import { HANG_LIMIT_MS } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { connectPinned } from "../../robustness/support/pinned-session.ts";
import { UPGRADE_CASES } from "../cases/index.ts";
import { isBefore, releaseOf } from "../support/releases.ts";
import { MixedCluster } from "./mixed-cluster.ts";
import { addNode, type LaterSteps, type MixedStep, replaceFirstNode, type WhileMixed } from "./scenario.ts";

/** Declares the steps of a release's rolling upgrade as tests, with the release's cases between them. */
export function describeRollingUpgrade(commit: string, whileMixed: WhileMixed, { onlyCases = false } = {}): void {
  const step = it.skipIf(onlyCases);
  const release = releaseOf(commit);
  const hasSensors = !isBefore(release, "0.4.0");
  let cluster: MixedCluster;
  let mixed: MixedStep;
  let later: LaterSteps;

  function declareCases(phase: "before" | "whileMixed" | "after", upgradedNodes: number): void {
    for (const one of UPGRADE_CASES) {
      const run = one[phase];
      if (one.release !== release.number || run === undefined) continue;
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

  describe(`a cluster of version ${commit}`, () => {
    beforeAll(async () => {
      cluster = new MixedCluster(commit, { hasSensors });
      await cluster.start();
    });
    afterAll(() => cluster.end());

    declareCases("before", 0);
    step("serves its load with one node upgraded, with no rejected request or wrong result", async () => {
      mixed = await replaceFirstNode(cluster, whileMixed);
    });
    declareCases("whileMixed", 1);
    step("syncs, exports and backs up as far as its release allows", async () => {
      later = await mixed.operateMixed();
    });
    step("restarts a released node and upgrades the second one under load", () => later.replaceSecondNode());
    declareCases("whileMixed", 2);
    step("finishes its upgrade under load, with no rejected request, lost or duplicate row, or wrong result", () =>
      later.replaceLastNode(),
    );
    if (hasSensors)
      step("has lost and doubled nothing that line protocol and MQTT sent during the upgrade", () =>
        cluster.checkSensors(),
      );
    step("then has the new features, and its sync and export have every row once", () => later.useNewFeatures());
    declareCases("after", 3);
    step("then adds a node under the same load, and has every row", () => addNode(cluster));
  });
}
