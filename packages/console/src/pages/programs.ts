/*
 * The configuration of each program on the Connect page. Each example that writes also shows up in the explorer.
 * Commands have one line and double quotes, so that they run in both sh and cmd.exe.
 */

import type { ConsoleLogin, ConsolePort } from "@ringtide/proto";
import { type Address, addressesOf, httpUrl } from "../ui/addresses.ts";

export const PROGRAMS = [
  "curl",
  "Telegraf",
  "Prometheus",
  "Grafana",
  "MQTT",
  "Python",
  "Java",
  "Node.js",
  "psql",
] as const;
export type Program = (typeof PROGRAMS)[number];

/** An instruction, and the text to copy. */
export type Step = readonly [instruction: string, text: string];

interface Target extends Address {
  /** The same port on all nodes. */
  readonly all: readonly Address[];
  readonly url: (address?: Address) => string;
  /** Returns `text` if the port uses TLS, and otherwise nothing. */
  readonly tls: (text: string) => string;
  /** The same, if the cluster has passwords. */
  readonly login: (text: string) => string;
  readonly user: string;
  readonly password: string;
}

interface Example {
  /** The first of these that is open is used. */
  readonly ports: readonly [ConsolePort, ...ConsolePort[]];
  readonly storageGroup: string;
  readonly steps: (target: Target) => readonly Step[];
}

const curl = ({ login, tls, user, password }: Target): string =>
  `curl -sS --fail-with-body${login(` -u "${user}:${password}"`)}${tls(" --cacert ca.crt")}`;

const EXAMPLES: Readonly<Record<Program, Example>> = {
  curl: {
    ports: ["http"],
    storageGroup: "root.plant",
    steps: (to) => [
      [
        "Write a row in line protocol:",
        `${curl(to)} "${to.url()}/write?db=plant" --data-binary "weather,station=roof temperature=21.5"`,
      ],
      [
        "Read it with SQL:",
        `${curl(to)} "${to.url()}/sql?format=csv" --data-binary "SELECT temperature FROM root.plant.weather.**"`,
      ],
    ],
  },
  Telegraf: {
    ports: ["influx", "http"],
    storageGroup: "root.telegraf",
    steps: ({ all, url, tls, user, password }) => [
      [
        "Add this output to telegraf.conf, and restart Telegraf:",
        `[[outputs.influxdb_v2]]
  urls = [${all.map((address) => `"${url(address)}"`).join(", ")}]
  token = "${user}:${password}"
  bucket = "telegraf"${tls('\n  tls_ca = "ca.crt"')}`,
      ],
    ],
  },
  Prometheus: {
    ports: ["http", "influx"],
    storageGroup: "root.prometheus",
    steps: ({ url, login, tls, user, password }) => {
      const access =
        login(`\n    basic_auth: {username: "${user}", password: "${password}"}`) +
        tls("\n    tls_config: {ca_file: ca.crt}");
      return [
        [
          "Limit how long samples and ended series are kept, in SQL:",
          "CREATE DATABASE root.prometheus WITH TTL=90d, EXPIRE_SERIES=true",
        ],
        [
          "Add this to prometheus.yml, and restart Prometheus:",
          `remote_write:
  - url: ${url()}/api/v1/write${access}
remote_read:
  - url: ${url()}/api/v1/read${access}`,
        ],
      ];
    },
  },
  Grafana: {
    ports: ["influx", "http"],
    storageGroup: "root.telegraf",
    steps: ({ url, tls, user, password }) => [
      [
        "Save this as /etc/grafana/provisioning/datasources/ringtide.yaml, and restart Grafana. It needs no plugin.",
        `apiVersion: 1
datasources:
  - name: Ringtide
    type: influxdb
    access: proxy
    url: ${url()}
    user: ${user}
    jsonData:
      dbName: telegraf
      httpMode: POST${tls("\n      tlsAuthWithCACert: true")}
    secureJsonData:
      password: ${password}${tls("\n      tlsCACert: $__file{/etc/grafana/ca.crt}")}`,
      ],
    ],
  },
  MQTT: {
    ports: ["mqtt"],
    storageGroup: "root.mqtt",
    steps: ({ host, port, login, tls, user, password }) => [
      [
        "Publish a message:",
        `mosquitto_pub -h ${bare(host)} -p ${port}${login(` -u ${user} -P "${password}"`)}${tls(" --cafile ca.crt")} -q 1 -t weather/roof -m "{\\"temperature\\": 21.5}"`,
      ],
      [
        "Ringtide is not a broker. To let mosquitto forward its messages, save this as /etc/mosquitto/conf.d/ringtide.conf:",
        `max_queued_messages 1000000

connection ringtide
address ${bare(host)}:${port}${login(`\nremote_username ${user}\nremote_password ${password}`)}${tls("\nbridge_cafile ca.crt")}
bridge_protocol_version mqttv50
cleansession false
topic sensors/# out 1`,
      ],
    ],
  },
  Python: {
    ports: ["iotdb", "client"],
    storageGroup: "root.plant",
    steps: ({ host, port, tls, user, password }) => [
      ["Install the client of Apache IoTDB:", "pip install apache-iotdb"],
      [
        "Write a row, and read it into pandas:",
        `from iotdb.Session import Session

session = Session("${bare(host)}", ${port}, "${user}", "${password}"${tls(', use_ssl=True, ca_certs="ca.crt"')})
session.open()
session.execute_non_query_statement("INSERT INTO root.plant.roof(time, temperature) VALUES (now(), 21.5)")
print(session.execute_query_statement("SELECT temperature FROM root.plant.roof").todf())
session.close()`,
      ],
    ],
  },
  Java: {
    ports: ["iotdb", "client"],
    storageGroup: "root.plant",
    steps: ({ host, port, tls, user, password }) => [
      ["Add the JDBC driver of Apache IoTDB to your build:", "org.apache.iotdb:iotdb-jdbc:2.0.5"],
      [
        "Write a row, and read it:",
        `Class.forName("org.apache.iotdb.jdbc.IoTDBDriver");
var url = "jdbc:iotdb://${host}:${port}${tls("?use_ssl=true&trust_store=PATH&trust_store_pwd=PASSWORD")}";
try (var connection = java.sql.DriverManager.getConnection(url, "${user}", "${password}");
     var statement = connection.createStatement()) {
  statement.execute("INSERT INTO root.plant.roof(time, temperature) VALUES (now(), 21.5)");
  var rows = statement.executeQuery("SELECT temperature FROM root.plant.roof");
  while (rows.next()) System.out.println(rows.getLong(1) + " " + rows.getString(2));
}`,
      ],
    ],
  },
  "Node.js": {
    ports: ["client"],
    storageGroup: "root.plant",
    steps: ({ all, login, tls, user, password }) => [
      [
        "Write a row with Ringtide's client library, and read it:",
        `${tls('import { readFileSync } from "node:fs";\n')}import { connect } from "@ringtide/client";

const session = await connect({
  addresses: [${all.map(({ host, port }) => `"${host}:${port}"`).join(", ")}],${login(`\n  user: "${user}",\n  password: "${password}",`)}${tls('\n  tls: { authorities: readFileSync("ca.crt", "utf8") },')}
});
await session.execute("INSERT INTO root.plant.roof(time, temperature) VALUES (now(), 21.5)");
const result = await session.execute("SELECT temperature FROM root.plant.roof");
for await (const row of result.objects({ dates: true })) console.log(row);
await session.close();`,
      ],
    ],
  },
  psql: {
    ports: ["client"],
    storageGroup: "root.plant",
    steps: ({ all, login, tls, user }) => [
      [
        "For standard SQL with joins, start the read-only gateway for PostgreSQL clients:",
        `ringtide tables -h "${all.map(({ host, port }) => `${host}:${port}`).join()}"${tls(" --tls-ca ca.crt")}`,
      ],
      [
        `List the tables from the same machine, and type ${login("the user's password") || "root as the password"}. The PostgreSQL drivers of pandas and BI tools take the same settings.`,
        `psql -h 127.0.0.1 -p 15432 -U ${user} -d ringtide -c "\\dt"`,
      ],
    ],
  },
};

function bare(host: string): string {
  return host.replace(/[[\]]/g, "");
}

const PORT_SETTINGS: Readonly<Record<ConsolePort, string>> = {
  client: "cluster_rpc_port=55560",
  iotdb: "rpc_port=6667",
  http: "http_port=18080",
  influx: "influx_port=8086",
  mqtt: "mqtt_port=1883",
};

/** Returns what to do to connect a program to this cluster, or to open the port that it needs. */
export function stepsOf(program: Program, cluster: ConsoleLogin): readonly Step[] {
  const { ports, storageGroup, steps } = EXAMPLES[program];
  const kind = ports.find((each) => addressesOf(cluster, each).length > 0) ?? ports[0];
  const all = addressesOf(cluster, kind);
  const [first] = all;
  if (first === undefined)
    return [["The port is closed. Add this to the configuration of each node, and restart it:", PORT_SETTINGS[kind]]];
  // With one name for all programs, CREATE USER would fail for the second, and its GRANT would not run.
  const name = program.toLowerCase().replace(".", "");
  const [user, password] = cluster.hasPassword ? [name, "a long password"] : ["root", "root"];
  const privileges = ["Grafana", "psql"].includes(program) ? "READ_TIMESERIES" : "INSERT_TIMESERIES, READ_TIMESERIES";
  const createUser: Step = [
    "Create a user on the SQL page, with a password of your own:",
    `CREATE USER ${user} '${password}';\nGRANT USER ${user} PRIVILEGES ${privileges} ON ${storageGroup};`,
  ];
  return [
    ...(cluster.hasPassword ? [createUser] : []),
    ...steps({
      ...{ ...first, all, user, password },
      url: (address = first) => httpUrl(cluster, kind, address),
      tls: (text) => (cluster.tlsPorts.includes(kind) ? text : ""),
      login: (text) => (cluster.hasPassword ? text : ""),
    }),
  ];
}
