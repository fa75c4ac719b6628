import { killNode, type LocalClusterState, startCluster } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { amount, SEED } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { askNodes, askRound, type Round } from "../../support/ask-nodes.ts";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";

/** To replay one round, set SEED to its seed and SQL_TEST_QUESTIONS=100. */
const QUESTIONS = Number(process.env["SQL_TEST_QUESTIONS"] ?? amount(2000, 10_000));

let state: LocalClusterState;
let last: Round | undefined;

async function execute(...statements: readonly string[]): Promise<void> {
  const session = await connect({ addresses: rpcAddresses(state) });
  for (const statement of statements) await session.execute(statement);
  await session.close();
}

async function askAgain(): Promise<void> {
  expect(last).toBeDefined();
  if (last !== undefined) await askRound(rpcAddresses(state), last);
}

beforeAll(async () => {
  state = await startTestCluster({ flags: { allow_times_after_9999: "true" } });
});

afterAll(async () => {
  await endTestCluster(state);
});

it("three nodes return the same results for random queries as a row-by-row evaluation", {
  timeout: 60_000 + 100 * QUESTIONS,
}, async () => {
  const outcomes = await askNodes(rpcAddresses(state), SEED, QUESTIONS);
  last = outcomes.last;
  console.log(`SEED=${SEED}: ${QUESTIONS} questions, ${outcomes.undecided} of them not judged`);
  expect(outcomes.undecided).toBeLessThanOrEqual(QUESTIONS / 100);
});

it("the results are the same after kill -9 of all nodes", async () => {
  await Promise.all(state.nodes.map(({ number }) => killNode(state.directory, number)));
  state = await startCluster({ directory: state.directory, nodes: 3, replicas: 3, basePort: undefined, flags: {} });
  await askAgain();
});

it("the results are the same after a flush, and during compaction", async () => {
  await execute("FLUSH");
  await askAgain();
  await execute("FULL MERGE", "CLEAR CACHE");
  await askAgain();
});
