import type { Net } from "@ringtide/common";
import { encodeMessage, JoinRequest } from "@ringtide/proto";
import { expect, it } from "vitest";
import { helloOf } from "../../src/formation/seed-formation.ts";
import { admitNode } from "../../src/node/admission.ts";
import type { RunningCluster } from "../../src/node/running-cluster.ts";

const addresses = { host: "10.0.0.4", metaPort: 1, dataPort: 2, clientPort: 3 };
const self = { nodeUuid: "one", clusterName: "test", agreement: {} };
const keyring = { accepted: [], isRetiring: () => false, netWith: () => ({}) as Net };
const caller = { remote: "10.0.0.4" };

/** A member that has added node 4, and whose own meta state has these members. */
function member(known: readonly number[]): RunningCluster {
  const members = known.map((id) => ({ id, uuid: `uuid ${id}`, addresses }));
  return {
    record: { clusterUuid: "cluster" },
    members,
    metaState: { appliedIndex: 7, members },
    addressBook: { checkReachable: async () => undefined },
    coordinator: { writeMeta: async () => ({ index: 8, affected: 4 }) },
  } as unknown as RunningCluster;
}

it("a lagging member refers a joining node to others, so that the node never starts without its own record", async () => {
  const hello = helloOf({ ...self, nodeUuid: "uuid 4" });
  const request = encodeMessage(JoinRequest, { hello, addresses: JSON.stringify(addresses), replace: false });
  await expect(admitNode(member([1, 2, 3]), self, keyring, request, caller)).rejects.toMatchObject({
    code: "CONFIG_CHANGE_PENDING",
    spec: { retryable: true },
  });
  expect(await admitNode(member([1, 2, 3, 4]), self, keyring, request, caller)).toMatchObject({ node: 4 });
});
