import { once } from "node:events";
import { connect } from "node:net";
import { addressOf } from "@ringtide/cli";
import { operate, type ProtocolsReport } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import type { LocalCluster } from "../../support/local-cluster.ts";

/** An MQTT packet of fewer than 128 ASCII characters. */
const packet = (header: number, body: string): Buffer => Buffer.from(String.fromCharCode(header, body.length) + body);

export function protocolScenarios(cluster: LocalCluster): void {
  async function post(address: string | undefined, path: string, body: string): Promise<[number, string]> {
    const headers = { authorization: `Basic ${btoa("root:root")}`, "content-type": "application/json" };
    const response = await fetch(`http://${address}${path}`, { method: "POST", headers, body });
    return [response.status, await response.text()];
  }

  /** Publishes one message at QoS 1, and waits for its acknowledgment. */
  async function publish(address: string | undefined, topic: string, payload: string): Promise<void> {
    const socket = connect(addressOf(address ?? ""));
    onTestFinished(() => void socket.destroy());
    // CONNECT of MQTT 3.1.1 with a clean session, and PUBLISH with the packet id 1.
    socket.write(packet(0x10, "\0\x04MQTT\x04\x02\0\0\0\x05smoke"));
    expect(await once(socket, "data")).toEqual([packet(0x20, "\0\0")]);
    socket.write(packet(0x32, `\0${String.fromCharCode(topic.length)}${topic}\0\x01${payload}`));
    expect(await once(socket, "data")).toEqual([packet(0x40, "\0\x01")]);
  }

  it("takes line protocol and MQTT, answers /sql and the REST API, and counts all four", async () => {
    const [one, two, three] = [cluster.node(1), cluster.node(2), cluster.node(3)];
    const lines = "cpu,host=web1 idle=98.5 1000000001\ncpu,host=web2 idle=50 1000000000\n";
    expect(await post(one.influx, "/write?db=lines", lines)).toEqual([204, ""]);
    await publish(two.mqtt, "kitchen", '{"time": 1767225600000, "temperature": 21.5}');

    const tagged = "SELECT idle FROM root.lines.cpu.** WHERE TAGS(host) = 'web1'";
    const [status, csv] = await post(three.http, "/sql?format=csv", tagged);
    expect([status, ...csv.trimEnd().split(/\r?\n/)]).toEqual([
      200,
      "Time,root.lines.cpu.host:web1.idle",
      "1970-01-01T00:00:01.000Z,98.5",
    ]);
    const [, json] = await post(one.http, "/rest/v2/query", '{"sql": "SELECT temperature FROM root.mqtt.kitchen"}');
    expect(JSON.parse(json)).toMatchObject({ timestamps: [1_767_225_600_000], values: [[21.5]] });
    expect(await post(three.http, "/sql?format=xlsx", tagged)).toEqual([
      200,
      expect.stringContaining("xl/workbook.xml"),
    ]);
    const live = await fetch(`http://${three.http}/live?q=SELECT+LAST+*+FROM+root.mqtt.kitchen`);
    let events = "";
    for await (const piece of live.body?.pipeThrough(new TextDecoderStream()) ?? []) {
      events += piece;
      if (events.includes("\n\n")) break;
    }
    expect(events).toMatch(/event: snapshot\n.*"value":21.5/);
    expect((await post(two.http, "/sql", "SELEKT 1"))[0]).toBe(400);

    const report = () => operate<ProtocolsReport>(addressOf(one.rpc), { do: "protocols" });
    await expect
      .poll(async () => (await report()).protocols)
      .toMatchObject([
        { protocol: "line", points: 2, refused: [], adjusted: [{ reason: "timeTruncated", count: 1, node: 1 }] },
        { protocol: "mqtt", points: 1, refused: [] },
        { protocol: "sql", refused: [{ reason: "SQL_SYNTAX", count: 1, node: 2 }] },
      ]);
    const metrics = await (await fetch(`http://${two.http}/metrics`)).text();
    expect(metrics).toContain('ringtide_protocol_written_points_total{protocol="mqtt"} 1\n');
  });

  it("reads an MQTT message by a rule that was added on another node", async () => {
    const added = await cluster.run("nodetool.sh", [
      "mqtt-rule",
      "plc/#",
      "rows=values",
      "name=id",
      "value=v",
      "time=t",
    ]);
    expect(added).toMatchObject({ code: 0, out: 'added: "plc/#" rows=values name=id value=v time=t\n' });
    await publish(cluster.node(3).mqtt, "plc/press", '{"values":[{"id":"force","v":7.5,"t":1767225600000}]}');
    const db = await cluster.connect();
    expect(await db.rows("SELECT force FROM root.mqtt.plc.press")).toEqual([[1_767_225_600_000, 7.5]]);
  });

  it("widens an integer field, and InfluxQL sees the fraction at once", async () => {
    const { influx } = cluster.node(1);
    const sum = async () => (await post(influx, "/query?db=lines", "q=SELECT sum(w) FROM power"))[1];
    expect(await post(influx, "/write?db=lines", "power w=1i 1000000000")).toEqual([204, ""]);
    expect(await sum()).toContain(",1]]");
    expect(await post(influx, "/write?db=lines", "power w=537.25 2000000000")).toEqual([204, ""]);
    expect(await sum()).toContain(",538.25]]");
  });

  it("answers a dashboard's InfluxQL on another node than the one that took the lines", async () => {
    const lines = "cpu,host=a idle=1 60\ncpu,host=a idle=3 70\ncpu,host=b idle=5 130\n";
    expect((await post(cluster.node(2).influx, "/query", "q=CREATE DATABASE panel WITH NAME raw"))[0]).toBe(200);
    expect(await post(cluster.node(1).influx, "/write?db=panel&precision=s", lines)).toEqual([204, ""]);
    const copy = "q=CREATE DATABASE panel2; SELECT * INTO panel2..cpu FROM cpu GROUP BY *";
    expect((await post(cluster.node(3).influx, "/query?db=panel&epoch=s", copy))[1]).toContain("[[0,3]]");
    const q = `SHOW TAG VALUES WITH KEY = "host";
      SELECT mean("idle") FROM "cpu" WHERE time >= 60s AND time < 180s GROUP BY time(1m), "host" fill(null)`;
    const [status, json] = await post(cluster.node(2).influx, "/query?db=panel&epoch=s", `q=${encodeURIComponent(q)}`);
    expect([status, ...JSON.parse(json).results]).toMatchObject([
      200,
      {
        series: [
          {
            values: [
              ["host", "a"],
              ["host", "b"],
            ],
          },
        ],
      },
      {
        series: [
          {
            tags: { host: "a" },
            values: [
              [60, 2],
              [120, null],
            ],
          },
          {
            tags: { host: "b" },
            values: [
              [60, null],
              [120, 5],
            ],
          },
        ],
      },
    ]);
    const [, left] = await post(cluster.node(3).influx, "/query?db=panel", "q=DELETE WHERE time < 100s; SHOW SERIES");
    expect(left).toContain('"values":[["cpu,host=b"]]');
  });
}
