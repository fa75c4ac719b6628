import type { Mutation } from "../mutation.ts";

const TASK = "packages/cluster/src/tasks/size-split-task.ts";

export const GROWTH_MUTATIONS: readonly Mutation[] = [
  {
    name: "shared-files-count-for-a-split",
    file: TASK,
    pattern: "if (isChanging(state) || hasSharedFiles(state, statuses)) return;",
    replacement: "if (isChanging(state)) return;",
    what: "the parts of a split count the files that they still share, and split again",
    scenario: "growth",
  },
  {
    name: "split-begins-on-a-low-disk",
    file: TASK,
    pattern: "if (status.diskLevel > 0) return",
    replacement: "if (status.diskLevel > 2) return",
    what: "groups split by size although a node has no space to rewrite their files",
    scenario: "growth",
  },
];
