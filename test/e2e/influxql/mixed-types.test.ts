import { beforeAll, expect, it } from "vitest";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { InfluxClient } from "./support.ts";

let client: InfluxClient;
let measurements = 0;

beforeAll(async () => {
  client = new InfluxClient(await sharedCluster(), "odd");
  await client.write(["m,host=a v=1,w=5 1", "m,host=a v=3 2", 'm,host=b v="n/a",w=6 1']);
  await client.write(['s,host=a v="on" 1', 's,host=c v="off" 1', "s,host=b v=0 1"]);
});

const WINDOWS = "time >= 0 AND time < 20ms GROUP BY time(10ms), host";

it.each([
  ["mean(v) FROM m GROUP BY host", ["a 0 2"], "b"],
  [`mean(v) FROM m WHERE ${WINDOWS} fill(0)`, ["a 0 2", "a 10 0"], "b"],
  ["mean(v) FROM m WHERE time > 1h", [], "b"],
  ["mean(*) FROM m GROUP BY host", ["a 0 2 5", "b 0 null 6"], "b"],
  ["mean(*) FROM m WHERE host = 'b'", ["0 null 6"], "b"],
  ["max(v) * 2 FROM m WHERE host = 'b'", [], "b"],
  ["max(v), host FROM m", ["2 3 a"], "b"],
  ["top(v, 1) FROM m", ["2 3"], "b"],
  ["median(v), mode(v), spread(v) FROM m", ["0 2 1 2"], "b"],
  ["difference(v) FROM m GROUP BY host", ["a 2 2"], "b"],
  ["last(v) FROM m GROUP BY host", ["a 2 3"], "b"],
  ["* FROM m", ["1 a 1 5", "1 b null 6", "2 a 3 null"], "b"],
  ["v * 2 FROM m", ["1 2", "2 6"], "b"],
  ["w FROM m WHERE v > 0", ["1 5"], "b"],
  ["w FROM m WHERE v > 0 OR v = 'n/a'", ["1 5"], "b"],
  ["w FROM m WHERE v =~ /a/ OR (w > 0 AND v > 0)", ["1 5"], "b"],
  ["w FROM m WHERE v < w", ["1 5"], "b"],
  ["sum(x) FROM (SELECT last(v) AS x FROM m GROUP BY host)", ["0 3"], "b"],
  ["v::string FROM m", ["1 n/a"], "a"],
  ["v FROM m WHERE v =~ /a/", ["1 n/a"], "a"],
  ["last(v) FROM s GROUP BY host", ["a 1 on", "c 1 off"], "b"],
  ["* FROM s", ["1 a on", "1 c off"], "b"],
  ["v::float FROM s", ["1 0"], "a"],
  ["sum(v) FROM (SELECT v FROM s)", ["0 0"], "a"],
  ["count(v) FROM m GROUP BY host", ["a 0 2", "b 0 1"], undefined],
  ["v FROM m WHERE host = 'b'", ["1 n/a"], undefined],
  ["mean(v) FROM m WHERE host = 'a'", ["0 2"], undefined],
])("SELECT %s answers for the hosts of one type, and names the others", async (rest, expected, skipped) => {
  const { results, error } = await client.ask(`SELECT ${rest}`);
  expect(error).toBeUndefined();
  const { series = [], messages = [] } = results[0] ?? {};
  const rows = series.flatMap(({ tags = {}, values = [] }) => values.map((row) => [...Object.values(tags), ...row]));
  expect(rows.map((row) => row.map(String).join(" "))).toEqual(expected);
  const warning = { level: "warning", text: expect.stringMatching(`^skipped .*host:${skipped}.v`) };
  expect(messages).toEqual(skipped === undefined ? [] : [warning]);
});

/** The first device has the type `before`, and the statement has just been answered when a second one gets another. */
it.each([
  ["sum(v) FROM $", "1i", "2.5"],
  ["v + 1, v % 2, -v FROM $", "1i", "2.5"],
  ["max(v) FROM $ WHERE time >= 0 AND time < 4ms GROUP BY time(1ms) fill(0.5)", "1i", "2.5"],
  ["sum(x) FROM (SELECT last(v) AS x FROM $ GROUP BY host)", "1i", "2.5"],
  ["sum(v) FROM $, m", "1i", "2.5"],
  ["w FROM $ WHERE v / 2 > 1", "1i", "2.5"],
  ["w FROM $ WHERE v > 2", "1i", "2.5"],
  ["mean(v) FROM $", '"off"', "2.5"],
  ["v * 2 FROM $", '"off"', "2.5"],
  ["w FROM $ WHERE v > 2", '"off"', "2.5"],
  ["w FROM $ WHERE v > 2 OR host = 'c'", "true", "2.5"],
  ["w FROM $ WHERE v = 'n/a'", "1.5", '"n/a"'],
  ["w FROM $ WHERE v =~ /a/", "1.5", '"n/a"'],
  ["w FROM (SELECT w FROM $ WHERE v = true)", "1.5", "true"],
  ["w, v::string FROM $", "1.5", '"n/a"'],
  ["v::float FROM $", '"off"', "2.5"],
  ["mean(v) FROM $ WHERE host = 'b'", "1.5", '"n/a"'],
])("SELECT %s sees at once that a field of %s also has %s", async (rest, before, added) => {
  const name = `n${++measurements}`;
  const statement = `SELECT ${rest.replace("$", name)}`;
  await client.write(`${name},host=a v=${before},w=1 1`);
  for (let run = 0; run < 3; run++) await client.ask(statement);
  await client.write(`${name},host=b v=${added},w=2 2`);
  const { text } = await client.ask(statement);
  // A wildcard always reads the current names.
  await client.ask(`SELECT * FROM ${name}`);
  expect(text).toBe((await client.ask(statement)).text);
});
