import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { beforeAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { NO_TIMEOUTS, rpcAddresses } from "../../support/cluster.ts";
import { PROJECT } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";
import { basic, send, urlOf } from "../http/support.ts";
import { type Cell, InfluxClient, type Result } from "./support.ts";

/** Follows docs/grafana.md, and sends the requests that Grafana would. */

const PAGE = readFileSync(join(PROJECT, "docs/grafana.md"), "utf8");
const PROVISIONING = readFileSync(join(PROJECT, "conf/grafana/ringtide.yaml"), "utf8");
const [SOURCE] = parse(PROVISIONING).datasources;

/** Returns the lines of the first code block of a language after a heading. */
function linesOf(heading: string, language = "sql"): string[] {
  const block = new RegExp(`^## ${heading}$[^]*?^( *)\`\`\`${language}\n([^]*?)\n *\`\`\``, "m").exec(PAGE);
  if (block === null) throw new Error(`docs/grafana.md has no ${language} block under "${heading}"`);
  const [, indent = "", code = ""] = block;
  return code.split("\n").map((line) => line.slice(indent.length));
}

const START_MS = 1_700_000_040_000;
const at = (seconds: number): number => START_MS + seconds * 1000;

const VARIABLES: Readonly<Record<string, string>> = {
  $timeFilter: `time >= ${at(0)}ms and time <= ${at(179)}ms`,
  $__interval: "1m",
  $host: "(db\\.lan|web1)",
  $device: "(root\\.plant\\.pumps\\.p1|root\\.plant\\.pumps\\.p2)",
};

let cluster: LocalClusterState;

beforeAll(async () => {
  cluster = await sharedCluster();
  await new InfluxClient(cluster, "telegraf").write([
    `cpu,host=web1,dc=east usage_idle=90 ${at(0)}`,
    `cpu,host=web1,dc=east usage_idle=80 ${at(30)}`,
    `cpu,host=web2,dc=east usage_idle=10 ${at(30)}`,
    `cpu,host=db.lan usage_idle=50 ${at(130)}`,
    ...[0, 600, 60].map((bytes, minute) => `net,host=web1,interface=eth0 bytes_recv=${bytes}i ${at(60 * minute)}`),
    `net,host=web2,interface=wlan0 bytes_recv=1i ${at(0)}`,
    `deployments,host=web1 text="release 7" ${at(45)}`,
  ]);
  const session = await connect({ addresses: rpcAddresses(cluster), ...NO_TIMEOUTS });
  try {
    for (const sql of linesOf("Set up")) await session.execute(sql);
    for (const pump of [1, 2])
      await session.execute(`INSERT INTO root.plant.pumps.p${pump}(time, flow) VALUES (${at(70)}, ${pump}.5)`);
  } finally {
    await session.close();
  }
});

it("the page shows the provisioning file that is shipped", () => {
  expect(`${linesOf("Set up", "yaml").join("\n")}\n`).toBe(PROVISIONING);
  expect(SOURCE).toMatchObject({ type: "influxdb", database: SOURCE.jsonData.dbName });
});

const LOGIN = basic(SOURCE.user, SOURCE.secureJsonData.password);

it("Grafana's user cannot write", async () => {
  await expect(new InfluxClient(cluster, "telegraf", LOGIN).write("cpu usage_idle=1")).rejects.toThrow("403");
});

describe.each(["GET", "POST"])("with %s", (method) => {
  /** Sends the statements in one request. Returns for each the rows of its series, after the values of their tags. */
  async function rowsOf(statements: readonly string[], db: string = SOURCE.jsonData.dbName): Promise<Cell[][][]> {
    const q = statements.join(";").replace(/\$\w+/g, (name) => VARIABLES[name] ?? name);
    const [url, form] = [`${urlOf(cluster, "influx")}/query?db=${db}&epoch=ms`, String(new URLSearchParams({ q }))];
    const { status, text } = await (method === "GET"
      ? send(`${url}&${form}`, undefined, LOGIN)
      : send(url, form, { ...LOGIN, "content-type": "application/x-www-form-urlencoded" }));
    expect(status, text).toBe(200);
    expect(text).not.toContain('"error"');
    const results: Result[] = JSON.parse(text).results;
    return results.map(({ series = [] }) =>
      series.flatMap(({ tags = {}, values = [] }) => values.map((row) => [...Object.values(tags), ...row])),
    );
  }

  it.each<[string, Cell[][]]>([
    ["SHOW measurements", [["cpu"], ["deployments"], ["net"]]],
    ['SHOW RETENTION POLICIES on "telegraf"', [["autogen", "0s", "168h0m0s", 1, true]]],
    ["SHOW MEASUREMENTS WITH MEASUREMENT =~ /(?i)CP/ LIMIT 100", [["cpu"]]],
    ['SHOW FIELD KEYS FROM "autogen"."net"', [["bytes_recv", "integer"]]],
    ['SHOW TAG KEYS FROM "cpu"', [["dc"], ["host"]]],
    [
      `SHOW TAG VALUES FROM "cpu" WITH KEY = "host" WHERE "dc"::tag = 'east'`,
      [
        ["host", "web1"],
        ["host", "web2"],
      ],
    ],
  ])("the health check or the query builder asks %s", async (statement, rows) => {
    expect(await rowsOf([statement])).toEqual([rows]);
  });

  it("panels get their series", async () => {
    const [idle, traffic] = await rowsOf(linesOf("Panels"));
    const windows = (host: string, ...means: Cell[]) => means.map((mean, minute) => [host, at(60 * minute), mean]);
    expect(idle).toEqual([...windows("db.lan", null, null, 50), ...windows("web1", 85, null, null)]);
    expect(traffic).toEqual([["web1", at(60), 80]]);
  });

  it("variables get their values", async () => {
    const [hosts, interfaces] = await rowsOf(linesOf("Variables"));
    expect(hosts).toEqual(["db.lan", "web1", "web2"].map((host) => ["host", host]));
    expect(interfaces).toEqual([["interface", "eth0"]]);
  });

  it("an annotation gets its events", async () => {
    expect(await rowsOf(linesOf("Annotations"))).toEqual([[[at(45), "release 7", "web1"]]]);
  });

  it("an ad hoc filter lists keys and values, and narrows a panel", async () => {
    const panel = `SELECT count("usage_idle") FROM "cpu" WHERE $timeFilter AND "dc" = 'east' AND "host" != 'web2'`;
    const [keys, values, counts] = await rowsOf(["SHOW TAG KEYS", 'SHOW TAG VALUES WITH KEY = "dc"', panel]);
    expect(new Set(keys?.flat())).toEqual(new Set(["dc", "host", "interface"]));
    expect(values).toEqual([["dc", "east"]]);
    expect(counts).toEqual([[at(0), 2]]);
  });

  it("the devices of a plant are the values of a tag", async () => {
    const [devices, flows] = await rowsOf(linesOf("The devices of a plant"), "plant");
    const [first, second] = ["root.plant.pumps.p1", "root.plant.pumps.p2"];
    expect(devices).toEqual([first, second].map((device) => ["device", device]));
    expect(flows?.filter((row) => row[2] !== null)).toEqual([
      [first, at(60), 1.5],
      [second, at(60), 2.5],
    ]);
  });
});
