import { execFileSync, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { rpcAddresses } from "../../support/cluster.ts";
import { startInflux } from "../../support/influxdb.ts";
import { runScript, temporaryDirectory } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { send, urlOf } from "../http/support.ts";

const hasInflux = spawnSync("influxd", ["version"]).status === 0 && spawnSync("influx", ["-version"]).status === 0;
if (!hasInflux && process.env["INFLUXDB"] === "required") throw new Error("influxd and influx are not on the PATH");
if (!hasInflux) console.warn("SKIPPED: importing InfluxDB's CSV; it needs influxd and influx 1.6 on the PATH");

const LINES = String.raw`cpu,host=web1,id=0 idle=1.5,ticks=9007199254740993i 1773388800001
cpu,host=db\ 1.local\,x,id=007 idle=1e21,ticks=-2i 1773388800001
cpu,host=a\=b idle=1e-9 -1000
cpu idle=1234567890123456800 1773388800001
disk\ io\,ä,id=C: used\ %=3,a:b|c=true 1773388800000
log,host=web1 text="a \"b\",
#c" 1773388800000
log,host=web1 text=" NA" 1773388801000`;
const ALL = "SELECT * FROM /.*/";
const GROUPED = `${ALL} GROUP BY *`;

it.runIf(hasInflux)("the CSV of InfluxDB's shell and HTTP API gives the same series as line protocol", async () => {
  const influx = await startInflux();
  const cluster = await sharedCluster({ nodes: 1 });
  const ringtide = urlOf(cluster, "influx");
  const target = (url: string, db: string, q: string) => `${url}/query?${new URLSearchParams({ db, q })}`;
  for (const url of [influx, ringtide]) {
    await send(target(url, "", "CREATE DATABASE lines"), "");
    expect((await send(`${url}/write?db=lines&precision=ms`, LINES)).status).toBe(204);
  }
  const connection = ["-host", "127.0.0.1", "-port", new URL(influx).port, "-database", "lines"];
  const shell = (statement: string, ...flags: string[]) =>
    execFileSync("influx", [...connection, "-format", "csv", "-execute", statement, ...flags], { encoding: "utf8" });
  const api = async (statement: string) =>
    (await fetch(target(influx, "lines", statement), { headers: { accept: "application/csv" } })).text();
  const contentOf = async (database: string) => [
    (await send(target(ringtide, database, `${GROUPED}; SHOW FIELD KEYS`), "")).text,
    (await send(`${urlOf(cluster, "http")}/sql`, `SHOW TIMESERIES root.${database}`)).text.replaceAll(database, ""),
  ];
  const expected = await contentOf("lines");
  expect(expected).toEqual([expect.stringContaining("9007199254740993"), expect.stringContaining("host:web1")]);
  const path = join(temporaryDirectory(), "points.csv");
  const files = [
    [shell(GROUPED)],
    [shell(ALL, "-precision", "rfc3339"), "--tag-column", "host,id"],
    [await api(GROUPED)],
    [await api("SELECT * FROM cpu; SELECT * FROM /disk/; SELECT * FROM log"), "--tag-column", "host,id"],
  ];
  for (const [i, [content = "", ...flags]] of files.entries()) {
    writeFileSync(path, content);
    const words = ["-h", rpcAddresses(cluster).join(), "--database", `copy${i}`, ...flags, path];
    const { code, err } = await runScript("import-csv.sh", words);
    expect([code, await contentOf(`copy${i}`)], content + err).toEqual([0, expected]);
  }
});
