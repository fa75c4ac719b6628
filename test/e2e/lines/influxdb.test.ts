import { spawnSync } from "node:child_process";
import type { LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { nameOfPlainNode, splitPath, tagOfNode } from "@ringtide/common";
import { eventually, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { startInflux } from "../../support/influxdb.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { send, urlOf } from "../http/support.ts";

/** Sends the same random lines to InfluxDB 1.6 and to Ringtide, and reads both back. */

const hasInflux = spawnSync("influxd", ["version"]).status === 0;
if (!hasInflux && process.env["INFLUXDB"] === "required") throw new Error("cannot compare: influxd is not on the PATH");
if (!hasInflux) console.warn("SKIPPED: the comparison with InfluxDB; it needs influxd 1.6 on the PATH");

async function startWithOneShard(): Promise<string> {
  const url = await startInflux();
  // One shard, however far apart the times are.
  await send(`${url}/query?q=${encodeURIComponent("CREATE DATABASE db WITH SHARD DURATION 15000w")}`, "");
  return url;
}

const PIECES = [
  "a",
  "b",
  "Z",
  "0",
  ".",
  "%",
  "%3A",
  ":",
  "'",
  '"',
  "`",
  "*",
  "#",
  "é",
  "🌡",
  "\\ ",
  "\\,",
  "\\n",
  "\\\\x",
];
const STRING_PIECES = ["a", " ", ",", "=", '\\"', "\\\\", "\\n", "\n", "\r\n", "\t", "'", "#", "é", "🌡", "\nm f=1\n"];
const VALUES: Readonly<Record<string, readonly string[]>> = {
  f: ["1", "-0.0", "1.", ".5", "-.5", "1e3", "1E+3", "1.5e-3", "007", "1.7976931348623157e308", "5e-324", "1e-999"],
  i: ["0i", "-1i", "007i", "9223372036854775807i", "-9223372036854775808i", "9007199254740993i"],
  b: ["t", "T", "true", "True", "TRUE", "f", "F", "false", "False", "FALSE"],
};
const BAD_VALUES = [
  "",
  "+1",
  "NaN",
  "Inf",
  "1e999",
  "1e",
  "1..2",
  "-",
  "-i",
  "1.5i",
  "1ii",
  "0x1",
  "1_0",
  "tRUE",
  "'a'",
  "9223372036854775808i",
];
const BAD_TAGS = [",", ",t", ",t=", ",=v", ",t=a=b", ",d=1,d=2", ",time=1"];
const BAD_TIMES = [
  "1.5",
  "1e3",
  "+1",
  "-",
  "1 2",
  "x",
  "9223372036854775807",
  "-9223372036854775807",
  "99999999999999999999",
];
const UNITS = ["n", "u", "ms", "s", "m", "h"];

/** Returns a function that makes lines. A field's first letter decides its type, because InfluxDB converts none. */
function lineMaker(random: SeededRandom): (unit: string) => string {
  const text = (pieces: readonly string[], length: number): string =>
    Array.from({ length: random.below(length) }, () => random.pick(pieces)).join("");
  const names = (count: number, first: () => string, more: readonly string[]): readonly string[] =>
    Array.from({ length: count }, () => first() + text([...PIECES, ...more], 4));
  const measurements = names(15, () => "m", ["="]);
  const keys = names(8, () => "k", ["\\="]);
  // The "y" keeps a value from having two spellings, `=` and `\=`. InfluxDB does not merge their points.
  const tagValues = names(12, () => random.pick(["v", "=y", "\\=", '"']), ["\\=", "\\\n"]);
  const fields = names(24, () => random.pick(["f", "i", "b", "s"]), ["\\=", '\\"']);
  const series = Array.from({ length: 300 }, () => {
    const tags = Array.from({ length: random.below(4) }, () => `,${random.pick(keys)}=${random.pick(tagValues)}`);
    return [random.pick(measurements), ...tags];
  });
  const rarely = (bad: readonly string[], good: string): string => (random.chance(0.02) ? random.pick(bad) : good);
  const valueFor = ([type = ""]: string): string => {
    if (type === "s") return `"${text(STRING_PIECES, 6)}"`;
    if (type === "b" || random.chance(0.4)) return rarely(BAD_VALUES, random.pick(VALUES[type] ?? []));
    return type === "i" ? `${random.below(2e9) - 1e9}i` : String((random.unit() - 0.5) * 10 ** random.between(-9, 22));
  };
  return (unit) => {
    if (random.chance(0.01)) return random.pick(["", "  ", "# comment", "m", "m f", "m f=1,", "m =1"]);
    const [measurement, ...tags] = random.pick(series);
    const key = measurement + (random.chance(0.5) ? tags : tags.toReversed()).join("") + rarely(BAD_TAGS, "");
    const pairs = Array.from({ length: 1 + random.below(5) }, () => random.pick(fields)).map(
      (name) => `${name}=${valueFor(name)}`,
    );
    const extremes =
      unit === "n" ? ["9223372036854775806", "1700000000123456789", "-1700000000123456789"] : ["1700000000123"];
    const time = rarely(BAD_TIMES, rarely(extremes, String(random.below(14) - 3)));
    return `${key}${rarely(["  "], " ")}${pairs.join()}${rarely(["  "], " ")}${time}${rarely([" "], "")}`;
  };
}

function pointOf(
  measurement: string,
  tags: readonly (readonly string[])[],
  field: string,
  time: unknown,
  value: unknown,
): string {
  const shown = field.startsWith("f") ? Number(value) + 0 : String(value);
  return JSON.stringify([measurement, tags.map((tag) => JSON.stringify(tag)).sort(), field, String(time), shown]);
}

interface InfluxSeries {
  readonly name: string;
  readonly tags?: Readonly<Record<string, string>>;
  readonly columns: readonly string[];
  readonly values: readonly (readonly unknown[])[];
}

async function pointsOfInflux(url: string): Promise<readonly string[]> {
  const { text } = await send(`${url}/query?db=db&epoch=ns&q=${encodeURIComponent("SELECT * FROM /.*/ GROUP BY *")}`);
  const exact = (_: string, value: unknown, context?: { source: string }): unknown =>
    typeof value === "number" ? context?.source : value;
  const { results } = JSON.parse(text, exact) as { results: readonly { series: readonly InfluxSeries[] }[] };
  return (results[0]?.series ?? []).flatMap(({ name, tags = {}, columns, values }) => {
    const given = Object.entries(tags).filter(([, value]) => value !== "");
    return values.flatMap(([time, ...row]) =>
      row.flatMap((value, i) => (value === null ? [] : pointOf(name, given, columns[i + 1] ?? "", time, value))),
    );
  });
}

async function ownPoints(state: LocalClusterState): Promise<readonly string[]> {
  const session = await connect({ addresses: rpcAddresses(state), ...NO_TIMEOUTS });
  const result = await session.execute("SELECT * FROM root.db.** ALIGN BY DEVICE");
  const rows = await result.toArray();
  await session.close();
  const fields = result.columns.slice(1).map(({ name }) => nameOfPlainNode(name));
  return rows.flatMap(({ time, values: [device, ...values] }) => {
    const [measurement = "", ...nodes] = splitPath(String(device)).slice(2);
    const tags = nodes.map((node) => tagOfNode(node) ?? []);
    return values.flatMap((value, i) =>
      value === null ? [] : pointOf(nameOfPlainNode(measurement), tags, fields[i] ?? "", time, value),
    );
  });
}

it.skipIf(!hasInflux)("InfluxDB behaves as the manual's table of differences says", async () => {
  const influx = await startWithOneShard();
  const bodies = [
    ["crlf f=1 1\r\n", 400],
    ["\uFEFFbom f=1 1", 204],
    ["unsigned f=1u 1", 400],
    ["typed,t=a f=1,time=1 1", 204],
    ["only time=1 1", 400],
    ["typed,t=a f=2i,fother=2 2", 400],
    ["typed,t=b f=3i 3", 400],
    ['open s="a 1\nopen f=2 2\nopen s="b" 3\nopen f=4 4', 400],
    [Buffer.from('bytes s="\xff" 1', "latin1"), 204],
  ] as const;
  for (const [body, status] of bodies)
    expect.soft((await send(`${influx}/write?db=db`, body)).status, String(body)).toBe(status);
  expect(new Set(await pointsOfInflux(influx))).toEqual(
    new Set([
      pointOf("\uFEFFbom", [], "f", 1, 1),
      pointOf("typed", [["t", "a"]], "f", 1, 1),
      pointOf("bytes", [], "s", 1, "\uFFFD"),
    ]),
  );
});

it.skipIf(!hasInflux)(`10,000 random lines mean the same as in InfluxDB (seed ${SEED})`, async () => {
  const state = await sharedCluster({ profile: "nanoseconds" });
  const influx = await startWithOneShard();
  const random = new SeededRandom(SEED);
  const line = lineMaker(random);
  for (let sent = 0, count = 0; sent < 10_000; sent += count) {
    count = sent === 0 ? 5000 : random.pick([1, 1, 1, 20, 300]);
    const unit = random.pick(UNITS);
    const body = Array.from({ length: count }, () => line(unit)).join("\n");
    const theirs = await send(`${influx}/write?db=db&precision=${unit}`, body);
    // A slow machine answers 503, which asks to send the body again.
    await eventually("the node has committed the body", async () => {
      const ours = await send(`${urlOf(state)}/write?db=db&precision=${unit}`, body);
      if (ours.status === 503) return false;
      expect(ours.status, `${body.slice(0, 300)}\n${ours.text}${theirs.text}`).toBe(theirs.status);
      return true;
    });
  }
  const theirs = new Set(await pointsOfInflux(influx));
  const ours = new Set(await ownPoints(state));
  const only = (a: ReadonlySet<string>, b: ReadonlySet<string>): string[] =>
    [...a].filter((point) => !b.has(point)).slice(0, 8);
  expect({ ours: only(ours, theirs), theirs: only(theirs, ours) }).toEqual({ ours: [], theirs: [] });
  expect(ours.size).toBeGreaterThan(10_000);
});
