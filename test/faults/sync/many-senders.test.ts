import { readFileSync } from "node:fs";
import { addressOf, type LocalClusterState, restartNode } from "@ringtide/cli";
import { encodeItems } from "@ringtide/engine";
import { amount, letTimePass, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { chunkOf, greet, rowsOf, Sender, syncConnection } from "../../support/sync-client.ts";

const SENDERS = amount(150, 1000);
const CHUNKS = 32;
const ROWS = 512;
const COLUMNS = 8;
const MIB = 1024 * 1024;
const BUDGET_MIB = 256;

let state: LocalClusterState;
beforeAll(async () => {
  state = await startTestCluster({ nodes: 1, flags: { memory_budget_bytes: String(BUDGET_MIB * MIB) } });
});
afterAll(() => endTestCluster(state));

/** Returns the peak resident memory of the node's process. */
function mostMemoryMib(): number {
  const status = readFileSync(`/proc/${state.nodes[0]?.pid}/status`, "utf8");
  return Number(/VmHWM:\s+(\d+) kB/.exec(status)?.[1]) / 1024;
}

/** The chunks are 32 KiB of incompressible data. All clients send the same ones, to save the time of creating them. */
const random = new SeededRandom(SEED);
const CONTENT = Array.from({ length: CHUNKS }, (_, i) => {
  const times = Array.from({ length: ROWS }, (_, row) => BigInt(i * ROWS + row));
  const column = () => ["DOUBLE", times.map(() => random.unit())] as const;
  const columns = Object.fromEntries(Array.from({ length: COLUMNS }, (_, c) => [`s${c}`, column()]));
  return encodeItems([rowsOf({ major: 2 ** 33, minor: i + 1 }, "root.many.d", times, columns)]);
});

interface Served {
  /** When the greeting succeeded. That may take seconds: a busy machine drops some simultaneous connections. */
  readonly greetedMs: number;
  readonly answeredMs: readonly number[];
}

let repeats = 0;
/** Sends all chunks within the window. Like a real sync client, it resends unacknowledged ones after a disconnect. */
async function sendAll(feed: number): Promise<Served> {
  const answeredMs: number[] = [];
  let greetedMs = Infinity;
  for (let attempt = 1; answeredMs.length < CONTENT.length; attempt++) {
    const connection = syncConnection(addressOf(state.nodes[0]?.sync ?? ""));
    try {
      let { windowBytes } = await greet(connection, { feed });
      greetedMs = Math.min(greetedMs, performance.now());
      const sender = new Sender(connection);
      const underWay = [{ bytes: 0, answer: sender.range({ feed, end: { index: 9, name: feed } }) }];
      let underWayBytes = 0;
      const takeAnswer = async () => {
        const [first] = underWay.splice(0, 1);
        const answer = await first?.answer;
        if (answer?.error) throw answer.error;
        if (first === undefined || first.bytes === 0) return;
        underWayBytes -= first.bytes;
        windowBytes = answer?.windowBytes ?? 0;
        answeredMs.push(performance.now());
      };
      for (const items of CONTENT.slice(answeredMs.length)) {
        while (underWayBytes > 0 && underWayBytes + items.length > windowBytes) await takeAnswer();
        underWay.push({ bytes: items.length, answer: sender.part({ chunk: chunkOf(items) }) });
        underWayBytes += items.length;
      }
      while (underWay.length > 0) await takeAnswer();
    } catch (error) {
      expect(error).toMatchObject({ code: expect.stringMatching(/^NET_|^OVERLOADED$/) as string });
      repeats++;
      await letTimePass(random.below(1000 * attempt));
    } finally {
      connection.close();
    }
  }
  return { greetedMs, answeredMs };
}

it(`${SENDERS} concurrent sync clients are served fairly in bounded memory, also after a restart`, async () => {
  for (const firstFeed of [1, 1 + SENDERS]) {
    const startedMs = performance.now();
    const served = await Promise.all(Array.from({ length: SENDERS }, (_, i) => sendAll(firstFeed + i)));
    const inOrder = served.flatMap(({ answeredMs }) => answeredMs).sort((a, b) => a - b);
    const answeredUntil = (ms: number) => inOrder.filter((one) => one < ms).length / inOrder.length;
    const passedBy = served.map(
      ({ greetedMs, answeredMs: [first = 0] }) => answeredUntil(first) - answeredUntil(greetedMs),
    );
    const mostPassedBy = Math.max(...passedBy);
    const longestMs = Math.max(...served.map(({ greetedMs, answeredMs: [first = 0] }) => first - greetedMs));
    const memoryMib = mostMemoryMib();
    console.log(
      `${SENDERS} senders ended after ${((inOrder.at(-1) ?? 0) - startedMs).toFixed()} ms; one waited for ${longestMs.toFixed()} ms for its first answer, while others got ${(100 * mostPassedBy).toFixed()} % of all; the node had ${memoryMib.toFixed()} MiB; ${repeats} repeats`,
    );
    // No client is starved: each gets its first response before 75% of all chunks have been served ahead of it.
    expect(mostPassedBy).toBeLessThan(0.75);
    // A waiting client uses little of the node's memory, because its window shrinks as the number of clients grows.
    expect(memoryMib).toBeLessThan(BUDGET_MIB + 350 + SENDERS * 0.4);
    state = await restartNode(state.directory, 1);
  }
}, 900_000);
