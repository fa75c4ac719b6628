import { afterAll, beforeAll, describe, it } from "vitest";
import { MixedCluster } from "./mixed-cluster.ts";
import { addNode, replaceNodes } from "./scenario.ts";

describe("a cluster of version 7e4ced9c", () => {
  let cluster: MixedCluster;
  beforeAll(() => {
    cluster = new MixedCluster("7e4ced9c");
  });
  afterAll(() => cluster.end());

  it("is replaced node by node under load: nothing is refused, lost, doubled or answered wrongly", () =>
    replaceNodes(cluster, { reports: { itself: "0.3.0", others: "0.3.0" }, wildcard: 200, user: "" }));

  it("then takes a new node under the same load, and has every row", () => addNode(cluster));
});
