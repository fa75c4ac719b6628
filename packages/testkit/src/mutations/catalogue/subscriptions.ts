import type { Mutation } from "../mutation.ts";

const SUBSCRIPTIONS = "packages/cluster/src/subscriptions";

/** packages/testkit/test/subscriptions.long.test.ts catches these. */
export const SUBSCRIPTION_MUTATIONS: readonly Mutation[] = [
  {
    name: "batch-acknowledged-when-sent",
    file: `${SUBSCRIPTIONS}/cluster-subscriptions.ts`,
    pattern: '    return `{"token":',
    replacement: '    this.#acknowledge(end);\n    return `{"token":',
    what: "a consumer that crashes before it has applied a batch never gets it again",
  },
  {
    name: "deletions-follow-rows",
    file: `${SUBSCRIPTIONS}/page-text.ts`,
    pattern: "Array.from(this.#lists.values(),",
    replacement: "Array.from([...this.#lists.values()].reverse(),",
    what: "a consumer deletes the rows that were written after a deletion",
  },
  {
    name: "expiry-sent-as-deletion",
    file: "packages/engine/src/commands/apply.ts",
    pattern: "      return deletePoints(state, index, matched, MIN_TIME, command.to);\n",
    replacement: "      return deleteData(state, entry, matched, { from: MIN_TIME, to: command.to });\n",
    what: "a consumer loses the rows that expire in the cluster",
  },
  {
    name: "position-taken-after-rows",
    file: `${SUBSCRIPTIONS}/page.ts`,
    pattern: "{ from: to, fromMs",
    replacement: "{ from: this.#parts.storage.changes.now(), fromMs",
    what: "a consumer misses what changes while it reads",
  },
  {
    name: "gaps-checked-before-rows",
    file: `${SUBSCRIPTIONS}/page.ts`,
    pattern: "    return (await this.#addGaps()) ?",
    replacement: "    return this.#request.cursor.range !== undefined || (await this.#addGaps()) ?",
    what: "rows that expire after the first page of a range leave no gap",
  },
  {
    name: "former-consumer-acknowledges",
    file: "packages/cluster/src/meta/subscriptions.ts",
    pattern: " && consumer === saved.consumer",
    replacement: "",
    what: "a late acknowledgment skips the rows behind a deletion that a new consumer has applied again",
  },
];
