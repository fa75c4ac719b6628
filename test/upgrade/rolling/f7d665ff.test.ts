import { afterAll, beforeAll, describe, it } from "vitest";
import { MixedCluster } from "./mixed-cluster.ts";
import { addNode, type LaterSteps, type MixedStep, replaceFirstNode } from "./scenario.ts";

describe("a cluster of version f7d665ff", () => {
  let cluster: MixedCluster;
  beforeAll(() => {
    cluster = new MixedCluster("f7d665ff", { hasSensors: true });
  });
  afterAll(() => cluster.end());

  let mixed: MixedStep;
  let later: LaterSteps;

  it("serves its load with one node upgraded, with no rejected request or wrong result", async () => {
    mixed = await replaceFirstNode(cluster, {
      reports: { itself: "0.5.0", others: "0.5.0" },
      wildcard: 200,
      user: "",
    });
  });

  it("syncs, exports and backs up as far as its release allows", async () => {
    later = await mixed.operateMixed();
  });

  it("is upgraded node by node under load, with no rejected request, lost or duplicate row, or wrong result", () =>
    later.replaceOtherNodes());

  it("has lost and doubled nothing that line protocol and MQTT sent during the upgrade", () => cluster.checkSensors());

  it("then has the new features, and its sync and export have every row once", () => later.useNewFeatures());

  it("then adds a node under the same load, and has every row", () => addNode(cluster));
});
