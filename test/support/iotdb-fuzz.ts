import { METHODS } from "@ringtide/iotdb";
import { HANG_LIMIT_MS, SeededRandom } from "@ringtide/testkit/testing";
import { encodeCall, type Method } from "@ringtide/thrift";
import { rssMb } from "../../bench/support/usage.ts";
import { IotdbClient } from "./iotdb-client.ts";

interface FuzzOptions {
  readonly address: string;
  /** The pid of the node, for measuring its memory. */
  readonly pid: number;
  readonly cases: number;
  readonly seed: number;
}

interface FuzzResult {
  readonly seed: number;
  readonly cases: number;
  readonly answered: number;
  /** The number of messages that were not valid calls, and made the node close the connection. */
  readonly closed: number;
  readonly worstMs: number;
  readonly grownMiB: number;
}

const HEAD_BYTES = 4;

/**
 * Sends corrupted, truncated, random and deeply nested messages, and ones with huge element counts. Fails if the node
 * stops responding to valid calls.
 */
export async function fuzz({ address, pid, cases, seed }: FuzzOptions): Promise<FuzzResult> {
  const random = new SeededRandom(seed);
  const below = (limit: number): number => random.below(limit);
  const before = rssMb(pid);
  let [answered, closed, worstMs, most] = [0, 0, 0, before];
  let client = await IotdbClient.connect(address, "V_0_13");
  for (let i = 0; i < cases; i++) {
    const message = messageOf(below);
    const sinceMs = performance.now();
    const outcome = await outcomeOf(client, message);
    if (outcome === "silent") throw new Error(`SEED=${seed}, case ${i}: the node neither answers nor closes`);
    worstMs = Math.max(worstMs, performance.now() - sinceMs);
    if (outcome === "answered") answered++;
    else {
      closed++;
      client.close();
      client = await IotdbClient.connect(address, "V_0_13");
    }
    if (i % 100 === 0) most = Math.max(most, rssMb(pid));
  }
  client.close();
  const last = await IotdbClient.connect(address);
  const { status } = await last.execute("SHOW STORAGE GROUP");
  last.close();
  if (status.code !== 200) throw new Error(`SEED=${seed}: ${status.message}`);
  const grownMiB = Math.round(Math.max(most, rssMb(pid)) - before);
  return { seed, cases, answered, closed, worstMs: Math.round(worstMs), grownMiB };
}

/** Every message has the length that it announces, so the node has no reason to wait for more. */
function outcomeOf(client: IotdbClient, message: Uint8Array): Promise<"answered" | "closed" | "silent"> {
  return new Promise((resolve) => {
    client.socket.removeAllListeners("timeout").setTimeout(HANG_LIMIT_MS, () => resolve("silent"));
    client.send(message).then(
      () => resolve("answered"),
      () => resolve("closed"),
    );
  });
}

const times = new Uint8Array(16);
const device = "root.fuzz.d";
const texts = { device, measurements: ["a", "b"], values: ["1", "x"], time: 1n };
const records = { devices: [device, device], measurements: [["a"], ["b"]], times: [1n, 2n] };
/** Valid calls that cover all field types. */
const CALLS = {
  executeStatement: { request: { sql: "SELECT * FROM root.fuzz", statement: 1n, fetchSize: 5 } },
  executeBatchStatement: {
    request: { statements: ["SHOW VERSION", "INSERT INTO root.fuzz.d(time, a) VALUES (1, 1)"] },
  },
  insertStringRecord: { request: texts },
  insertStringRecords: { request: { ...records, values: [["1"], ["2"]] } },
  insertRecords: { request: { ...records, values: [Uint8Array.of(0, 1), Uint8Array.of(0, 0)] } },
  insertTablet: {
    request: { device, measurements: ["c"], types: [0], rows: 2, times, values: Uint8Array.of(1, 0) },
  },
  insertTablets: {
    request: {
      ...{ devices: [device], measurements: [["c"]], types: [[0]], rows: [2], times: [times] },
      values: [Uint8Array.of(1, 0)],
    },
  },
  fetchResults: { request: { fetchSize: 5, query: 1n } },
} as const;
const NAMES = Object.keys(CALLS) as (keyof typeof CALLS)[];

function messageOf(below: (limit: number) => number): Uint8Array {
  const name = NAMES[below(NAMES.length)] as keyof typeof CALLS;
  const good = encodeCall(name, METHODS[name] as unknown as Method<object, unknown>, CALLS[name]).slice();
  switch (below(5)) {
    case 0: // some bytes changed
      for (let i = 0; i <= below(4); i++) good[HEAD_BYTES + below(good.length - HEAD_BYTES)] = below(256);
      return good;
    case 1: // truncated, with a matching frame length
      return framed(good.subarray(HEAD_BYTES, HEAD_BYTES + below(good.length - HEAD_BYTES)));
    case 2: // random bytes after a valid start
      return framed(Uint8Array.from({ length: 4 + below(2000) }, (_, i) => [0x80, 1, 0, 1][i] ?? below(256)));
    case 3: // an element count of about 2 billion
      for (let i = 0; i < 4; i++) good[HEAD_BYTES + 20 + below(good.length - 28) + i] = i === 0 ? 0x7f : 0xff;
      return good;
    default: // deeply nested structs
      return framed(Uint8Array.from([...good.subarray(HEAD_BYTES, 32), ...Array(3000).fill([12, 0, 99]).flat()]));
  }
}

function framed(message: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(HEAD_BYTES + message.length);
  new DataView(bytes.buffer).setUint32(0, message.length);
  bytes.set(message, HEAD_BYTES);
  return bytes;
}
