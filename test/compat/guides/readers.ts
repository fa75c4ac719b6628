import assert from "node:assert/strict";
import { join } from "node:path";
import { JAVA_LIBRARIES, NODE_KIT } from "./kits.ts";
import { deployFlow } from "./node-red.ts";
import { LANGUAGES } from "./senders.ts";
import { blockOf, PASSWORD, Program, type Site } from "./site.ts";

/** Each reader runs an example of the manual that sends InfluxQL, and then what else its users rely on. */
export interface Reader {
  readonly name: string;
  /** Programs that must be on the PATH. */
  readonly needs: readonly string[];
  readonly read: (site: Site) => Promise<void>;
}

const MINUTE_MS = 60_000;
/** The station `roof` has two rows in the last hour, whose mean temperature is 21.5. `yard` has 25 rows on one day in 2025. */
const YARD_MS = Date.parse("2025-01-02T03:00:00Z");

async function writeRows(site: Site): Promise<void> {
  const lines = [
    `weather,station=roof temperature=21,humidity=40 ${Date.now() - 10 * MINUTE_MS}`,
    `weather,station=roof temperature=22,humidity=40 ${Date.now() - 5 * MINUTE_MS}`,
    ...Array.from({ length: 25 }, (_, i) => `weather,station=yard temperature=${i}.25 ${YARD_MS + i * MINUTE_MS}`),
  ];
  const headers = { authorization: `Token app:${PASSWORD}` };
  const url = site.adapt("http://10.0.0.1:8086/write?db=plant&precision=ms");
  const response = await fetch(url, { method: "POST", headers, body: lines.join("\n") });
  assert.equal(response.status, 204, await response.text());
}

/** Runs a script to its end, and returns what it printed. */
async function outputOf(site: Site, tool: keyof typeof LANGUAGES, code: string, exitCode = 0): Promise<string> {
  const program = new Program(LANGUAGES[tool](site.adapt(code)), tool === "npm" ? NODE_KIT : site.directory);
  await program.ended();
  assert.equal(program.child.exitCode, exitCode, program.output);
  return program.output;
}

/** Runs an example, followed by further statements that assert what they get. */
function script(name: string, heading: string, tool: keyof typeof LANGUAGES, prints: RegExp, more = ""): Reader {
  const example = blockOf("connect.md", heading);
  return {
    name,
    needs: [tool],
    read: async (site) => assert.match(await outputOf(site, tool, example + more), prints),
  };
}

const PYTHON = `
from influxdb.exceptions import InfluxDBClientError
yard = "SELECT temperature FROM weather WHERE station = 'yard'"
assert client.ping()
assert {"name": "plant"} in client.get_list_database()
assert client.get_list_measurements() == [{"name": "weather"}]
assert client.get_list_series() == ["weather,station=roof", "weather,station=yard"]
assert client.get_list_retention_policies()[0]["name"] == "autogen"
assert next(client.query(yard).get_points()) == {"time": "2025-01-02T03:00:00Z", "temperature": 0.25}
assert next(client.query(yard, epoch="s", method="POST").get_points())["time"] == ${YARD_MS / 1000}
assert [len(list(chunk.get_points())) for chunk in client.query(yard, chunked=True, chunk_size=10)] == [10, 10, 5]
assert [len(list(result.get_points())) for result in client.query(yard + " LIMIT 2; SHOW TAG KEYS")] == [2, 1]
grouped = client.query("SELECT count(temperature) FROM weather GROUP BY station")
assert next(grouped.get_points(tags={"station": "yard"}))["count"] == 25
for bad, reason in [("SELECT FROM", "line 1"), ("SHOW SUBSCRIPTIONS", "SHOW SUBSCRIPTIONS")]:
    try:
        client.query(bad)
        assert False, bad
    except InfluxDBClientError as error:
        assert reason in str(error), error
`;

const PANDAS = `
yard = client.query("SELECT * FROM weather WHERE station = 'yard'")["weather"]
assert str(yard.index[1]) == "2025-01-02 03:01:00+00:00" and yard["temperature"].sum() == 306.25, yard
grouped = client.query("SELECT count(temperature) FROM weather GROUP BY station")
assert grouped[("weather", (("station", "yard"),))]["count"].iloc[0] == 25
`;

const NODE = `
import assert from "node:assert/strict";
const yard = "SELECT temperature FROM weather WHERE station = 'yard'";
const [host] = await client.ping(60000);
assert(host.online && host.version);
assert((await client.getDatabaseNames()).includes("plant"));
assert.deepEqual(await client.getMeasurements(), ["weather"]);
assert.deepEqual(await client.getSeries(), ["weather,station=roof", "weather,station=yard"]);
assert.equal((await client.showRetentionPolicies())[0].name, "autogen");
assert.equal((await client.query(yard))[0].time.getNanoTime(), "${YARD_MS}000000");
assert.equal((await client.query(yard, { precision: "s", retentionPolicy: "autogen" }))[0].time.getTime(), ${YARD_MS});
assert.deepEqual((await client.query([yard + " LIMIT 2", "SHOW TAG KEYS"])).map((rows) => rows.length), [2, 1]);
assert.equal((await client.query("SELECT count(temperature) FROM weather GROUP BY station")).group({ station: "yard" })[0].count, 25);
await assert.rejects(client.query("SELECT FROM"), /line 1/);
`;

/** The calls that Home Assistant's integration makes with the Python client, at its start and for a sensor. */
const HOME_ASSISTANT = `
from datetime import datetime, timezone
from influxdb import InfluxDBClient
client = InfluxDBClient(host="10.0.0.1", port=8086, username="app", password="a long password", database="plant", timeout=60)
def query(text, database=None):
    return list(client.query(text, database=database).get_points())
client.write_points([], time_precision=None)
assert "plant" in [database["name"] for database in query("SHOW DATABASES;")]
assert len(query("SHOW SERIES LIMIT 1;")) == 1
state = {"measurement": "°C", "tags": {"domain": "sensor", "entity_id": "hall"}, "time": datetime.now(timezone.utc)}
client.write_points([{**state, "fields": {"value": 19.5, "friendly_name_str": "Hall"}}], time_precision=None)
sensor = """select mean(value) as value from "°C" where time > now() - 1h and "entity_id" = '%s'"""
assert query(sensor % "hall", "plant")[0]["value"] == 19.5
assert query(sensor % "attic", "plant") == []
`;

const FIRST_ROW = "SELECT temperature FROM weather WHERE station = 'yard' LIMIT 1";
const ALL_ROWS = "SELECT temperature FROM weather WHERE station = 'yard'";

/** What is typed into one session of the shell, and what it prints in return. */
const SESSION: readonly (readonly [typed: string, prints: RegExp])[] = [
  ["use absent", /Database absent doesn't exist/],
  ["use plant", /Using database plant/],
  ["use plant.autogen", /Using retention policy autogen/],
  ["show measurements", /name: measurements\s+name\s+-+\s+weather/],
  [FIRST_ROW, new RegExp(`${YARD_MS}000000 0.25`)],
  [`precision rfc3339\n${FIRST_ROW}`, /2025-01-02T03:00:00Z 0.25/],
  [`precision s\nformat csv\n${FIRST_ROW}`, new RegExp(`weather,${YARD_MS / 1000},0.25`)],
  [`chunk size 10\n${ALL_ROWS}`, /,24.25/],
  [`chunked\nformat json\n${FIRST_ROW}`, /"values":\[\[\d+,0.25]]/],
  ["SELECT FROM", /ERR: .*line 1/],
  ['insert notes,station=yard text="typed" 1\nSELECT text FROM notes', /\[1,"typed"]/],
];

const SHELL: Reader = {
  name: "read_shell",
  needs: ["influx", "script"],
  async read(site) {
    const example = blockOf("connect.md", "Read with the influx shell");
    assert.match(await outputOf(site, "curl", example), /station=roof\s+time +mean\s+[- ]+\s+\S+Z +21.5/);
    const login = example.slice(0, example.indexOf(" -database"));
    const execute = (flags: string, exitCode?: number) =>
      outputOf(site, "curl", `${login} -database plant ${flags}`, exitCode);
    assert.equal((await execute(`-format csv -execute "${ALL_ROWS}"`)).trim().split("\n").length, 26);
    assert.match(await execute(`-format json -pretty -execute "${FIRST_ROW}"`), /"name": "weather"/);
    assert.match(await execute(`-execute "DROP DATABASE plant"`, 1), /ERR: .*DELETE_STORAGE_GROUP/);
    // Without a terminal, the shell would send its whole input as one query.
    const shell = new Program(
      ["script", "-qec", `stty cols 200 rows 50; ${site.adapt(login)}`, "/dev/null"],
      site.directory,
    );
    await shell.says(/Connected to [\s\S]*> /);
    for (const [typed, prints] of SESSION) {
      shell.output = "";
      shell.child.stdin?.write(`${typed}\n`);
      await shell.says(prints);
    }
    shell.child.stdin?.write("exit\n");
    await shell.ended();
  },
};

export const READERS: readonly Reader[] = [
  script("read_curl", "Read with InfluxQL", "curl", /"tags":\{"station":"roof"}.*Z",21.5]/),
  script("read_python", "Read with influxdb for Python", "python3", /Z 21\n.*Z 22\n/, PYTHON),
  script("read_pandas", "Read with pandas", "python3", /\+00:00 +22.0/, PANDAS),
  script("read_node", "Read with influx for Node.js", "npm", /Z 21\n.*Z 22\n/, NODE),
  SHELL,
  {
    name: "read_node_red",
    needs: ["npm", "unshare"],
    async read(site) {
      const { send, service } = await deployFlow(site, "roof", "Read");
      await send();
      await service.says(/mean: 21.5/);
      await service.stop();
    },
  },
  {
    name: "home_assistant",
    needs: ["python3"],
    read: async (site) => void (await outputOf(site, "python3", HOME_ASSISTANT)),
  },
  {
    name: "java_batches",
    needs: ["java", "mvn"],
    async read(site) {
      await site.sql("GRANT USER app PRIVILEGES INSERT_TIMESERIES, READ_TIMESERIES ON root.batches");
      const java = ["java", "-cp", `${JAVA_LIBRARIES}/*`, join(import.meta.dirname, "java/Batches.java")];
      const program = new Program([...java, site.adapt("http://10.0.0.1:8086"), "app", PASSWORD], site.directory);
      await program.ended();
      assert.deepEqual(program.output.trim().split("\n"), [
        "create: error=null",
        "type: FieldTypeConflictException",
        "type: 4999 stored",
        "close: UnableToParseException",
        "close: 4999 stored",
      ]);
    },
  },
];

export async function checkReaders(site: Site, readers: readonly Reader[]): Promise<void> {
  await writeRows(site);
  let passed = 0;
  for (const { name, read } of readers) {
    try {
      await read(site);
      passed++;
      console.log(`ok ${name}`);
    } catch (error) {
      process.exitCode = 1;
      console.log(`FAILED ${name}: ${error instanceof Error ? error.message : error}`);
    }
  }
  await site.sql("DELETE DATABASE root.plant");
  console.log(`\n${passed} of ${readers.length} readers passed`);
}
