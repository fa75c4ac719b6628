import type { Mutation } from "../mutation.ts";

const CLUSTER = "packages/cluster/src";

const ALL: readonly Mutation[] = [
  {
    name: "rotation-does-not-wait-for-members",
    file: `${CLUSTER}/node/secret-rotation.ts`,
    pattern: "    if (waitingFor.length > 0) return false;\n",
    replacement: "",
    what: "the leader takes the next step of a rotation although a member that is down has missed the last one",
  },
  {
    name: "rotation-stores-only-its-end",
    file: `${CLUSTER}/formation/keyring.ts`,
    pattern: "      await storeSecrets(this.#options, this.#identity, changed);\n",
    replacement:
      "      if (changed.accepted.length === 1) await storeSecrets(this.#options, this.#identity, changed);\n",
    what: "a crash between two steps of a rotation loses the new secret",
  },
  {
    name: "joining-node-keeps-its-own-secret",
    file: `${CLUSTER}/node/cluster-node.ts`,
    pattern: "keyring.storeFirst(response.secrets)",
    replacement: "keyring.storeFirst()",
    what: "a node that joins between two steps of a rotation does not get the new secret",
  },
];

/** Bugs in the rotation of the cluster secret that lock a member out. */
export const SECRET_MUTATIONS = ALL.map((mutation): Mutation => ({ scenario: "secret", ...mutation }));
