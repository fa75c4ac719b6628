import { it } from "vitest";
import { expectTestToCatch } from "./support/injected-bug.ts";

it.each([
  ["entry-evicted-before-it-is-durable", "raft/test/eviction.test.ts", "until it is durable on the leader"],
  ["small-segments-shorten-retention", "testkit/test/log-space.sim.test.ts", "retains the configured size"],
  ["memory-for-writes-without-a-limit", "cluster/test/nodes/new-leader-backlog.sim.test.ts", "at the memtable limit"],
  ["stalled-leader-with-followers-stays", "cluster/test/nodes/only-voter.sim.test.ts", "has followers steps down"],
  ["lease-from-the-answer", "raft/test/reads.test.ts", "from when the heartbeats were sent"],
  ["lost-tail-of-a-group-unnoticed", "raftlog/test/damage-model.test.ts", "reports every loss"],
  ["data-file-checksum-ignored", "tsfile/test/file.test.ts", "never returns a damaged byte"],
  ["undo-into-skips-the-read-privilege", "session/test/undo.long.test.ts", "with INTO to read"],
])("the injected bug %s fails %s", async (name, file, test) => {
  await expectTestToCatch(name, `packages/${file}`, test);
});
