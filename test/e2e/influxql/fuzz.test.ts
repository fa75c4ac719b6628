import { isNodeRunning, type LocalClusterState } from "@ringtide/cli";
import { amount, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { send, urlOf } from "../http/support.ts";
import { LINES, mutatedStatement, SEEDS } from "./fuzz-statements.ts";
import { InfluxClient } from "./support.ts";

/** `TESTS=full npx vitest run influxql/fuzz` sends 100,000 statements. */

const PARAMETERS = { params: '{"host": "a", "n": -3}' };
const STYLES = [{}, { epoch: "" }, { epoch: "ns", chunked: "true", chunk_size: "2" }];
const ROUND = 500;

let state: LocalClusterState;
let client: InfluxClient;

beforeAll(async () => {
  // A statement that loses its range has millions of windows until now, so it needs a short timeout.
  state = await startTestCluster({ nodes: 1, flags: { query_timeout_ms: "5000" } });
  client = new InfluxClient(state, "fuzz");
  await client.write(LINES);
});

afterAll(() => endTestCluster(state));

it("the unchanged statements return rows", async () => {
  for (const q of SEEDS) expect(await client.rows(q, PARAMETERS), q).not.toEqual([]);
});

/** Returns the start of the response. A long one is abandoned. */
async function responseTo(q: string, style: object): Promise<string> {
  const body = new URLSearchParams({ db: "fuzz", epoch: "ms", q, ...PARAMETERS, ...style });
  const response = await fetch(`${client.url}/query`, { method: "POST", body });
  if (!response.headers.has("content-length")) {
    await response.body?.cancel();
    return `${response.status} "series"`;
  }
  const text = await response.text();
  for (const line of text.split("\n").filter(Boolean)) expect(() => JSON.parse(line), q).not.toThrow();
  return `${response.status} ${text}`;
}

const rounds = Array.from({ length: amount(1, 20_000 / ROUND) }, (_, round) => round);

it.each(rounds)(`mutated statements end no node and never in INTERNAL: seed ${SEED}, round %i`, async (round) => {
  const random = new SeededRandom(SEED + round);
  const failures: string[] = [];
  let withRows = 0;
  for (let count = 0; count < ROUND; count++) {
    const q = mutatedStatement(random);
    const response = await responseTo(q, random.pick(STYLES));
    if (!/^[24]00 /.test(response) || response.includes("(INTERNAL)")) failures.push(`${q}\n${response.slice(0, 300)}`);
    if (response.includes('"series"')) withRows++;
  }
  expect(failures).toEqual([]);
  expect(withRows).toBeGreaterThan(ROUND / 10);
  expect(state.nodes.every(isNodeRunning)).toBe(true);
  await expect.poll(async () => (await send(`${urlOf(state)}/sql`, "SHOW QUERIES")).text).not.toMatch(/SELECT|SHOW/);
});
