import type { Mutation } from "../mutation.ts";

export const FENCE_MUTATIONS: readonly Mutation[] = [
  {
    name: "fence-not-durable",
    file: "packages/cluster/src/formation/identity.ts",
    pattern: "sealedJson(identity)",
    replacement: "sealedJson({ ...identity, fenced: undefined })",
    what: "a survivor keeps the fence only in memory, and accepts the lost nodes after a restart",
    scenario: "fence",
  },
  {
    name: "fence-only-on-the-contacted-node",
    file: "packages/cluster/src/node/force-quorum.ts",
    pattern: 'requestFence(cluster, fencing, { step: "store", nodes })',
    replacement: 'requestFence(cluster, [cluster.self], { step: "store", nodes })',
    what: "only the node that received force-quorum stores the fence",
    scenario: "fence",
  },
];
