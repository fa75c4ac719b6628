import { afterAll, beforeAll, describe, it } from "vitest";
import { MixedCluster } from "./mixed-cluster.ts";
import { addNode, replaceNodes } from "./scenario.ts";

describe("a cluster of version 7a5a97a", () => {
  let cluster: MixedCluster;
  beforeAll(() => {
    cluster = new MixedCluster("7a5a97a");
  });
  afterAll(() => cluster.end());

  it("is replaced node by node under load: nothing is refused, lost, doubled or answered wrongly", () =>
    replaceNodes(cluster, { reports: { itself: null, others: undefined }, wildcard: 703, user: "UNSUPPORTED" }));

  it("then takes a new node under the same load, and has every row", () => addNode(cluster));
});
