import type { MessageStream } from "@ringtide/common";
import { CLIENT_SERVICE, ExecuteRequest, encodeMessage, InsertRequests, InsertResponses } from "@ringtide/proto";
import { expect, it } from "vitest";
import { World } from "../src/index.ts";
import { AnswerCheck } from "../src/sim/checks/answer-check.ts";

const ADDRESS = { host: "server", port: 7000 };
const LIMITS = { maxConnections: 10, maxMessageBytes: 1e6 };

/** Starts a client and a node that answers statements and inserts only when the test releases them. */
async function openEndpoint(answers: AnswerCheck) {
  const world = new World(1);
  const [server, client] = [world.addMachine("server").start(), world.addMachine("client").start()];
  const due: (() => void)[] = [];
  const serverStream = {
    Execute: async function* () {
      await new Promise<void>((resolve) => due.push(resolve));
      yield new Uint8Array(1);
    },
  };
  const duplex = {
    Insert: (stream: MessageStream) =>
      stream.onMessage(() =>
        due.push(() => void stream.write(encodeMessage(InsertResponses, { responses: [{ sequence: 7 }] }))),
      ),
  };
  const options = { service: CLIENT_SERVICE, handlers: { serverStream, duplex }, ...LIMITS };
  await world.scheduler.runFor(answers.watch(server.net).listen(ADDRESS, options), 1000);
  const connection = client.net.connect(ADDRESS, {
    service: CLIENT_SERVICE,
    metadata: {},
    connectTimeoutMs: 1000,
    ...LIMITS,
  });
  const run = () => world.scheduler.run(world.nowMs + 100);
  return { connection, run, due };
}

it("notices a request that a node leaves unanswered, whatever kind it is", async () => {
  const answers = new AnswerCheck(2000);
  const { connection, run, due } = await openEndpoint(answers);
  const request = encodeMessage(ExecuteRequest, { session: 1, statementId: 1, sql: "FLUSH" });
  const asks = [
    () => connection.serverStream("Execute", request, { timeoutMs: 60_000 })[Symbol.asyncIterator]().next(),
    () => connection.duplex("Insert").write(encodeMessage(InsertRequests, { requests: [{ session: 1, sequence: 7 }] })),
  ];
  for (const ask of asks) {
    const asked = ask();
    await run();
    answers.look("node1", 2000);
    expect(() => answers.look("node1", 1)).toThrow(/node1 has not answered in 2001 ms: (FLUSH|insert 7)/);
    for (const answer of due.splice(0)) answer();
    await run();
    await asked;
    answers.look("node1", 10_000);
  }
});
