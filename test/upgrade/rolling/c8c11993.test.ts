import { afterAll, beforeAll, describe, it } from "vitest";
import { MixedCluster } from "./mixed-cluster.ts";
import { addNode, replaceNodes } from "./scenario.ts";

describe("a cluster of version c8c11993", () => {
  let cluster: MixedCluster;
  beforeAll(() => {
    cluster = new MixedCluster("c8c11993");
  });
  afterAll(() => cluster.end());

  it("is replaced node by node under load: nothing is refused, lost, doubled or answered wrongly", () =>
    replaceNodes(cluster, { reports: { itself: "0.2.0", others: "0.2.0" }, wildcard: 200, user: "" }));

  it("then takes a new node under the same load, and has every row", () => addNode(cluster));
});
