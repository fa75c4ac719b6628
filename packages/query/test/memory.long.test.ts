import { systemClock } from "@ringtide/common/node";
import { columnFromValues, DataType, timesFromNumbers } from "@ringtide/tsfile";
import { expect, it, onTestFinished } from "vitest";
import { Engines } from "./support/engines.ts";
import { TestCluster } from "./support/test-cluster.ts";

const ROWS = 20_000;
const BLOCK_ROWS = 1000;
const END = 10 * ROWS;
/** The tolerance: which batches are buffered at the moment of sampling is a matter of chance. */
const BATCH_BYTES = 40_000;

async function open(): Promise<TestCluster> {
  const engines = await Engines.open();
  onTestFinished(() => engines.close());
  for (let from = 0; from < END; from += BLOCK_ROWS) {
    const rows = Array.from({ length: BLOCK_ROWS }, (_, at) => from + at);
    engines.insert("root.a.d", ["s", "u", "t"], {
      rows: BLOCK_ROWS,
      times: timesFromNumbers(rows),
      columns: [
        columnFromValues(
          DataType.DOUBLE,
          rows.map((row) => (row * 7919) % 10_007),
        ),
        columnFromValues(
          DataType.INT32,
          rows.map((row) => (row % 3 === 0 ? undefined : row % 50)),
        ),
        columnFromValues(
          DataType.TEXT,
          rows.map((row) => `text ${row % 100}`),
        ),
      ],
    });
  }
  await engines.flush();
  return new TestCluster(engines.engines, ["root.a"]);
}

/** Returns the query's peak accounted memory, on the coordinator and on the replica. */
async function peakBytes(cluster: TestCluster, sql: string): Promise<number> {
  let [ms, peak] = [0, 0];
  let bufferedBytes = () => 0;
  const sample = () => {
    peak = Math.max(peak, bufferedBytes() + cluster.memory.usedBytes);
  };
  // Time advances whenever the clock is read, so that the query yields often.
  cluster.clock = {
    ...systemClock,
    monotonicMs: () => (ms += 0.2),
    nextTurn: (callback) => {
      sample();
      systemClock.nextTurn(callback);
    },
  };
  const result = await cluster.query(sql);
  bufferedBytes = () => result.bufferedBytes();
  for await (const _ of result.batches) sample();
  return peak;
}

const QUERIES = [
  "SELECT s, u, t FROM root.a.d WHERE time < END",
  "SELECT s * 2 + u FROM root.a.d WHERE time < END",
  "SELECT s FROM root.a.d WHERE time < END AND t LIKE '%9%' AND s > u",
  "SELECT difference(s) FROM root.a.d WHERE time < END",
  "SELECT top_k(s, 'k'='5') FROM root.a.d WHERE time < END",
  "SELECT avg(s), stddev(s), count_if(s > 3, keep >= 2), max_by(s, u) FROM root.a.d WHERE time < END",
  "SELECT avg(s * 2) + 1 FROM root.a.d WHERE time < END",
  "SELECT integral(s), spread(s), time_of_max(s), count_distinct(u) FROM root.a.d WHERE time < END",
  "SELECT moving_average(s, 50), cumulative_sum(s) FROM root.a.d WHERE time < END",
  "SELECT median(s), percentile(s, 95) FROM root.a.d WHERE time < END GROUP BY COUNT(s, 100)",
  "SELECT mode(u) FROM root.a.d WHERE time < END",
  "SELECT avg(s) FROM root.a.d WHERE time < END GROUP BY VARIATION(u, 5)",
  "SELECT avg(s) FROM root.a.d WHERE time < END GROUP BY SESSION(10ms)",
  "SELECT avg(s) FROM root.a.d WHERE time < END GROUP BY COUNT(s, 100)",
  "SELECT s, u FROM root.a.d WHERE time < END FILL(previous)",
  "SELECT s, u FROM root.a.d WHERE time < END FILL(linear)",
  "SELECT s, u FROM root.a.d WHERE time < END FILL(previousUntilLast)",
  "SELECT s, u FROM root.a.d WHERE time < END FILL(previous) ORDER BY time DESC",
  "SELECT s, u FROM root.a.d WHERE time < END WITHOUT NULL ANY",
  "SELECT s, u FROM root.a.d WHERE time < END ORDER BY s + u LIMIT 10",
  "SELECT s, u FROM root.a.d WHERE time < END ORDER BY time DESC",
  "SELECT s * 2 FROM root.a.d WHERE time < END ORDER BY time DESC",
  "SELECT difference(s) FROM root.a.d WHERE time < END ORDER BY time DESC",
  "SELECT s, u FROM root.a.* WHERE time < END ALIGN BY DEVICE",
  "SELECT avg(s) FROM root.a.d GROUP BY ([0, END), STEPms)",
  "SELECT avg(s) FROM root.a.d GROUP BY ([0, END), STEPms) HAVING count(s) > 3 FILL(previous)",
  "SELECT equal_size_bucket_random_sample(s, 'proportion'='0.1') FROM root.a.d WHERE time < END",
];

it("ten times the rows take hardly more memory", async () => {
  const cluster = await open();
  const grown: string[] = [];
  for (const query of QUERIES) {
    const of = (end: number) =>
      peakBytes(cluster, query.replace("END", String(end)).replace("STEP", String(end / 100)));
    const [few, many] = [await of(ROWS), await of(END)];
    if (many > 1.1 * few + BATCH_BYTES) grown.push(`${query}: ${few} and ${many} bytes`);
  }
  expect(grown).toEqual([]);
});
