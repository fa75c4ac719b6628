import type { Mutation } from "../mutation.ts";

const CLUSTER = "packages/cluster/src";

const ALL: readonly Mutation[] = [
  {
    name: "empty-mount-point-used",
    file: `${CLUSTER}/disks/open-disks.ts`,
    pattern: "if (missing.some((one) => one.directory === directory))",
    replacement: "if (isMarked && missing.some((one) => one.directory === directory))",
    what: "a data directory whose disk is not mounted is taken for a new, empty one",
  },
  {
    name: "lost-disk-clears-the-log",
    file: `${CLUSTER}/node/cluster-node.ts`,
    pattern: "      const start = {",
    replacement:
      "      for (const group of disks.lost.flatMap(({ groups }) => groups)) await log.forget(group);\n      const start = {",
    what: "the replicas of a lost disk begin again with an empty log",
  },
  {
    name: "old-folder-removed-before-the-record",
    file: `${CLUSTER}/disks/disk-moves.ts`,
    pattern: "    await guard.requireMounted(to);\n",
    replacement: '    await guard.requireMounted(to);\n    await disk.removeDir(from + "/groups/" + group);\n',
    what: "a move removes the replica's old folder before its new place is durable",
  },
  {
    name: "parts-linked-across-disks",
    file: `${CLUSTER}/data/open-data-group.ts`,
    pattern: "  await placeParts(host, group, made);\n",
    replacement: "",
    what: "the parts of a split are in the first data directory, so their hard links cross disks",
  },
];

export const DISK_MUTATIONS: readonly Mutation[] = ALL.map((mutation) => ({ ...mutation, scenario: "disks" }));
