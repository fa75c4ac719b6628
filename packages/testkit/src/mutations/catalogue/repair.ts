import type { Mutation } from "../mutation.ts";

export const REPAIR_MUTATIONS: readonly Mutation[] = [
  {
    name: "copy-votes-on-digests",
    file: "packages/cluster/src/base/state-difference.ts",
    pattern: "reportIn(states.get(node), group)?.gaveUncompared === true",
    replacement: "false",
    what: "a wrong replica and its unverified copy outvote the correct replica",
    scenario: "repair",
  },
  {
    name: "restart-forgets-an-unverified-snapshot",
    file: "packages/cluster/src/repair/suspect-replicas.ts",
    pattern: "of given as Indexes)",
    replacement: "of [] as Indexes)",
    what: "after a restart, a node no longer knows that another replica is a copy of its own",
    scenario: "repair",
  },
  {
    name: "suspect-replica-supplies-a-snapshot",
    file: "packages/cluster/src/repair/state-watch.ts",
    pattern: "if (this.#suspects.since(group) !== undefined)",
    replacement: "if (false)",
    what: "a replica supplies a snapshot although another one has contradicted it",
    scenario: "repair",
  },
  {
    name: "invalidated-digest-not-stored",
    file: "packages/engine/src/writing/flusher.ts",
    pattern: "await store.writeStateDigest(digest);",
    replacement: "",
    what: "a replica with wrong content returns to service after a restart",
    scenario: "repair",
  },
];
