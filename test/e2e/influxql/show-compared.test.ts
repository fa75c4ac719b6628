import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { startInflux } from "../../support/influxdb.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { InfluxClient } from "./support.ts";

/** Sends the same SHOW statements to InfluxDB 1.6 and to Ringtide. */

const hasInflux = spawnSync("influxd", ["version"]).status === 0;
if (!hasInflux && process.env["INFLUXDB"] === "required") throw new Error("cannot compare: influxd is not on the PATH");
if (!hasInflux) console.warn("SKIPPED: the comparison of SHOW with InfluxDB; it needs influxd 1.6 on the PATH");

const LINES = String.raw`cpu,host=a,dc=eu idle=1,n=2i 1000
cpu,host=a-1,dc=eu,core=0 idle=1,ok=true 1000
cpu,host=b,dc=us idle=1,note="x" 1000
cpu,host=b.lan idle=1 1000
cpu idle=1,host=2 1000
cpu-2,host=a v=1 1000
cpu.total,host=c v=1 1000
CPU,Host=Z,host=é v=1,V=2 1000
disk,device=sda,host=a,path=/ used=1i 1000
plain v=1,b=2,a=3 1000
shown,k=v v=1 1000
odd\ name\,x=y,t\ k\==v\,\ \=,p%=50%,c:d=e:f,q="z" f\ 1=1,50%=2,a:b=3,a.b=4 1000
😀,😀=😀,！=！ 😀=1,！=1 1000
！,host=😀 v=1 1000
！,host=！ v=1 1000`;

const SUBJECTS = ["SERIES", "TAG KEYS", "FIELD KEYS", "TAG VALUES"];
const SOURCES = [
  "",
  "FROM cpu",
  "FROM none",
  "FROM /^cpu/",
  "FROM disk, /(?i)CPU$/, cpu",
  "FROM autogen.cpu",
  "ON shown",
];
const KEYS = ["= host", "= none", "!= host", "IN (host, dc, device)", "=~ /o/", "!~ /o/", '= "c:d"'];
const CONDITIONS = [
  "host = 'a'",
  "host != 'a'",
  "host = ''",
  "host != ''",
  "host =~ /^(a|b)$/",
  "host !~ /a/",
  "host =~ /.*/",
  "host = 'a' AND dc = 'us'",
  "host = 'c' OR dc = 'us'",
  "(host = 'c' OR dc != 'us') AND host::tag =~ /./",
  "device = 'sda'",
  "none = 'x'",
  "none != 'x'",
];
const LIMITS = ["LIMIT 1", "LIMIT 2 OFFSET 1", "OFFSET 2", "LIMIT 1 OFFSET 99"];

function statements(): readonly string[] {
  const show = (subject: string, source: string, rest = "") =>
    `SHOW ${subject} ${source} ${subject === "TAG VALUES" ? "WITH KEY IN (host, dc)" : ""} ${rest}`;
  const filtered = ["MEASUREMENTS", ...SUBJECTS.filter((subject) => subject !== "FIELD KEYS")];
  return [
    ...["", "ON shown", "ON none"].flatMap((on) => [`SHOW RETENTION POLICIES ${on}`, `SHOW MEASUREMENTS ${on}`]),
    ...["= cpu", "= none", "=~ /(?i)cpu/", "=~ /cpu/ WHERE host = 'a' LIMIT 1"].map(
      (choice) => `SHOW MEASUREMENTS WITH MEASUREMENT ${choice}`,
    ),
    ...SUBJECTS.flatMap((subject) => [...SOURCES, "ON none"].map((source) => show(subject, source))),
    ...KEYS.map((keys) => `SHOW TAG VALUES WITH KEY ${keys}`),
    ...filtered.flatMap((subject) => CONDITIONS.map((condition) => show(subject, "", `WHERE ${condition}`))),
    ...LIMITS.flatMap((limit) => [
      `SHOW MEASUREMENTS ${limit}`,
      ...SUBJECTS.flatMap((subject) => [show(subject, "", limit), show(subject, "FROM cpu", limit)]),
    ]),
    ...SUBJECTS.flatMap((subject) =>
      ["FROM week.cpu", "FROM nope.cpu", "FROM shown..cpu"].map((from) => show(subject, from)),
    ),
    ...["true", "1 = 1 AND dc = 'eu'", "time > 0 AND dc = 'eu'"].map((where) =>
      show("TAG VALUES", "", `WHERE ${where}`),
    ),
    ...["idle::field = 5", "note::field = 'y' AND dc::tag = 'eu'", "note::string =~ /y/ OR dc = 'eu'"].flatMap(
      (where) => ["TAG KEYS", "TAG VALUES"].map((subject) => show(subject, "FROM cpu", `WHERE ${where}`)),
    ),
    "SHOW TAG KEYS SLIMIT 2 SOFFSET 1",
    ...["_name = 'disk'", "_name !~ /cpu/ AND host = 'a'"].flatMap((where) =>
      filtered.map((subject) => show(subject, "", `WHERE ${where}`)),
    ),
    "SHOW SERIES WHERE _name = 'disk' OR dc = 'us' LIMIT 2",
    "SHOW SERIES FROM cpu WHERE time > 0",
    "SHOW FIELD KEYS FROM disk, week.cpu",
    ...["SERIES", "MEASUREMENT", "TAG KEY", "FIELD KEY"].flatMap((subject) => [
      `SHOW ${subject} EXACT CARDINALITY`,
      ...["", "ON none", "FROM week.cpu", "WHERE dc = 'eu'", "WHERE time > 0", "FROM /^cpu/ GROUP BY dc"].map(
        (rest) => `SHOW ${subject} CARDINALITY ${rest}`,
      ),
    ]),
    ...["= host", "=~ /o/ WHERE dc = 'eu'", "= host GROUP BY dc"].map(
      (rest) => `SHOW TAG VALUES CARDINALITY FROM /^cpu/ WITH KEY ${rest}`,
    ),
  ];
}

it.skipIf(!hasInflux)("SHOW gives the same answers as InfluxDB", async () => {
  const [theirs, ours] = [
    new InfluxClient(await startInflux(), "shown"),
    new InfluxClient(await sharedCluster(), "shown"),
  ];
  await theirs.series("CREATE DATABASE shown; CREATE RETENTION POLICY week ON shown DURATION INF REPLICATION 1");
  for (const client of [theirs, ours]) {
    await client.write(LINES);
    await client.write("cpu,host=w,rack=1 mean=1 1000\ncpu mean=1 1000\nweekly v=1 1000", { rp: "week" });
  }
  const answerOf = async (client: InfluxClient, q: string, parameters: Record<string, string>) => {
    const { status, results, error } = await client.ask(q, parameters);
    // Ringtide adds the code to the message.
    return JSON.stringify([status, results[0]?.series, error?.replace(/ \([A-Z_]+\)$/, "")]);
  };
  const asked = [
    ...statements().map((q) => [q, {}] as const),
    ...["MEASUREMENTS", "SERIES", "TAG KEYS", "FIELD KEYS"].flatMap((subject) =>
      [{ db: "" }, { rp: "week" }, { rp: "nope" }].map((parameters) => [`SHOW ${subject}`, parameters] as const),
    ),
  ];
  const different: string[] = [];
  for (const [q, parameters] of asked) {
    const [expected, actual] = [await answerOf(theirs, q, parameters), await answerOf(ours, q, parameters)];
    if (actual !== expected) different.push(`${q} ${JSON.stringify(parameters)}\n  ${expected}\n  ${actual}`);
  }
  expect(different).toEqual([]);
});
