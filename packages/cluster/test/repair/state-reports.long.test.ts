import type { ClusterNode } from "@ringtide/cluster";
import { NEWEST_CLUSTER_VERSION } from "@ringtide/cluster";
import { encodeMessage, JsonText, StatesRequest } from "@ringtide/proto";
import { expect, it } from "vitest";
import { replicaOf, writeCommand } from "../support/nodes.ts";
import { VirtualNodes } from "../support/virtual-nodes.ts";

it("fetches the state digests of all groups in an eighth of the bytes of a node's status", async () => {
  const nodes = new VirtualNodes({ groupsPerHeader: 4 });
  await nodes.during(Promise.all([1, 2, 3].map((id) => nodes.start(id))));
  const { cluster } = nodes.running.get(1) as ClusterNode;
  const groups = cluster.metaState.table.groups.map(({ group }) => group);
  expect(groups).toHaveLength(12);
  await nodes.until("the newest version is in use", () => cluster.metaState.clusterVersion === NEWEST_CLUSTER_VERSION);
  const values = [{ kind: "integer", value: 1n } as const];
  for (let time = 0n; time < 10n; time++)
    for (const group of groups) {
      const rows = [{ device: "root.a.d", time, measurements: ["s"], values }];
      await nodes.during(writeCommand(nodes.running.get(1) as ClusterNode, group, { kind: "insertRows", rows }));
      await nodes.during(cluster.coordinator.flush(group));
    }
  await nodes.pass(2000);
  const request = encodeMessage(StatesRequest, { groups });
  const states = request.length + cluster.stateReports.answer(request).length;
  const status = encodeMessage(JsonText, { json: JSON.stringify(cluster.localStatus()) }).length;
  expect(states * 8).toBeLessThan(status);
  const asked = await nodes.during(cluster.stateReports.ask(new Map([[2, groups]])));
  const digestsAt = (id: number) =>
    groups.map((group) => replicaOf(nodes.running.get(id) as ClusterNode, group).storage.stateDigests);
  expect(asked.get(2)?.replicas.map(({ stateDigests }) => stateDigests)).toEqual(digestsAt(2));
});
