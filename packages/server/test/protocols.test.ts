import { RingtideError } from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { describe, expect, it } from "vitest";
import { ProtocolCounters } from "../src/endpoints/protocol-counters.ts";
import { problemsOf } from "../src/operator/doctor.ts";
import { mqttRemarks } from "../src/operator/mqtt-problems.ts";
import { protocolRemarks } from "../src/operator/protocol-problems.ts";
import { protocolsReport } from "../src/operator/protocols.ts";
import { soundCluster } from "./support/cluster-facts.ts";

/** The counters of nodes 1 and 2. Node 3 reports none, like a node of an earlier release. */
function twoNodes() {
  const time = { nowMs: 0 };
  const clock = { ...systemClock, monotonicMs: () => time.nowMs };
  const metrics = createMetrics();
  const [one, two] = [new ProtocolCounters(metrics, clock), new ProtocolCounters(createMetrics(), clock)];
  const facts = (others: Parameters<typeof soundCluster>[0] = {}) =>
    soundCluster({ 1: { node: { protocols: one.status } }, 2: { node: { protocols: two.status } }, ...others });
  return { time, metrics, one, two, facts };
}

it("exports what each protocol wrote, refused and adjusted as metrics", async () => {
  const { one, metrics } = twoNodes();
  one.written("line", 40);
  one.written("line", 2);
  one.refused("mqtt", "TYPE_MISMATCH", 3, "x");
  one.adjusted("line", "timeTruncated", 7, "x");
  expect((await metrics.render()).split("\n")).toEqual(
    expect.arrayContaining([
      'ringtide_protocol_written_points_total{protocol="line"} 42',
      'ringtide_protocol_written_points_total{protocol="mqtt"} 0',
      'ringtide_protocol_refused_total{protocol="mqtt",code="TYPE_MISMATCH"} 3',
      'ringtide_protocol_adjusted_total{protocol="line",reason="timeTruncated"} 7',
    ]),
  );
});

it("reports overload only for writes that were shed because of it", () => {
  const { one, facts } = twoNodes();
  const problems = (): string[] => {
    const { shedWrites } = one;
    return problemsOf(facts({ 1: { node: { ...(shedWrites && { shedWrites }) } } })).map(({ problem }) => problem);
  };
  one.shed("line", "abandoned", false);
  expect(problems()).toEqual([]);
  one.shed("iotdb", "abandoned", true);
  expect(problems()).toEqual(["overloaded"]);
});

it("notes recent rejections of IoTDB clients that may have lost data, and keeps the exit code", () => {
  const { time, one, facts } = twoNodes();
  const evidence = () => facts({ 1: { node: { clientPorts: one.status } } });
  one.ofPort("iotdb").refused(new RingtideError("SQL_SYNTAX", "a typing error"));
  one.ofPort("client").refused(new RingtideError("TYPE_MISMATCH", "the library throws this"));
  expect(protocolRemarks(evidence())).toEqual([]);
  one.ofPort("iotdb").refused(new RingtideError("TYPE_MISMATCH", "root.a.d.s is INT64"));
  expect(protocolRemarks(evidence())).toMatchObject([
    { remark: "iotdb-refused", text: expect.stringMatching(/^node 1 .* TYPE_MISMATCH .*: root.a.d.s is INT64$/) },
  ]);
  expect(problemsOf(evidence())).toEqual([]);
  time.nowMs = 10 * 60_000;
  expect(protocolRemarks(evidence())).toEqual([]);
});

it("adds up the nodes that respond, and keeps the most recent example of each reason", () => {
  const { time, one, two, facts } = twoNodes();
  one.written("line", 10);
  one.refused("line", "PATH_INVALID", 1, "oldest");
  one.refused("line", "TYPE_MISMATCH", 2, "older");
  time.nowMs = 1000;
  two.written("line", 5);
  two.refused("line", "TYPE_MISMATCH", 3, "newest");
  two.adjusted("mqtt", "expired", 0, "nothing");
  time.nowMs = 1500;
  expect(protocolsReport(facts({ 4: undefined }))).toMatchObject({
    silentNodes: [4],
    protocols: [
      {
        protocol: "line",
        points: 15,
        writtenAgoMs: 500,
        refused: [
          { reason: "TYPE_MISMATCH", count: 5, example: "newest", node: 2, agoMs: 500 },
          { reason: "PATH_INVALID", count: 1, example: "oldest", node: 1, agoMs: 1500 },
        ],
      },
    ],
  });
});

describe("doctor", () => {
  it("names truncated timestamps, retried writes and mistyped statements, but not as problems", () => {
    const { one, facts } = twoNodes();
    one.adjusted("line", "timeTruncated", 1000, "line 1");
    one.refused("line", "NO_LEADER", 1, "no leader");
    one.refused("mqtt", "UNSUPPORTED", 1, "SUBSCRIBE");
    one.refused("sql", "SQL_SYNTAX", 1, "SELEC");
    expect(problemsOf(facts())).toEqual([]);
    const [line, , sql] = protocolsReport(facts()).protocols;
    expect(line?.adjusted[0]?.advice).toContain("finer than the cluster's precision (ms) were truncated");
    expect(line?.refused[0]?.advice).toContain("Senders that retry lose nothing");
    expect(sql?.refused).toMatchObject([{ reason: "SQL_SYNTAX", count: 1 }]);
  });

  it("finds no problem in a stranger's wrong password or a port scan", () => {
    const { one, facts } = twoNodes();
    one.refused("line", "UNAUTHENTICATED", 1, "the user or the password is wrong");
    one.refused("mqtt", "UNAUTHENTICATED", 1, "the user or the password is wrong");
    one.refused("mqtt", "FRAME_MALFORMED", 1, "the first packet is not CONNECT");
    expect(problemsOf(facts())).toEqual([]);
    expect(protocolRemarks(facts()).map(({ remark }) => remark)).toEqual(Array(3).fill("sender-refused"));
  });

  it("reports data that a sender loses as a problem, until it has stopped for five minutes", () => {
    const { time, two, facts } = twoNodes();
    two.refused("mqtt", "TYPE_MISMATCH", 1, "root.a.d.s is INT32");
    time.nowMs = 299_000;
    expect(problemsOf(facts())).toMatchObject([
      {
        problem: "writes-refused",
        text: "node 2 rejected MQTT data with TYPE_MISMATCH 5 min ago: root.a.d.s is INT32",
      },
    ]);
    time.nowMs = 300_000;
    expect(problemsOf(facts())).toEqual([]);
  });

  it("prints the rule for overwritten values and for an unused time, until it is added", () => {
    const { one, two, facts } = twoNodes();
    for (const node of [one, two])
      node.adjusted("mqtt", "valueOverwritten", 2, "x", [{ topic: "hall 3/$a", count: 2, settings: ["tags=id"] }]);
    one.adjusted("mqtt", "timeUnused", 1, "x", [{ topic: "meter", count: 1, settings: ["time=ts"] }]);
    const withRule = (...settings: string[]) => ({ ...facts(), mqttRules: [{ topics: "#", settings }] });
    expect(protocolsReport(facts()).protocols[0]?.adjusted[0]?.topics).toMatchObject([{ count: 4 }]);
    expect(problemsOf(withRule("unit=s"))).toMatchObject([
      { problem: "mqtt-values-overwritten", fix: expect.stringContaining("mqtt-rule 'hall 3/$a' unit=s tags=id") },
    ]);
    expect(mqttRemarks(facts())).toMatchObject([{ fix: expect.stringMatching(/ mqtt-rule meter time=ts$/) }]);
    expect([...problemsOf(withRule("tags=id")), ...mqttRemarks(withRule("time=ts"))]).toEqual([]);
  });

  it("names each rule with compat=0.4.0, and the command that saves it as it applies", () => {
    const mqttRules = [
      { topics: "#", settings: ["compat=0.4.0"] },
      { topics: "a", settings: ["time=ts"] },
      { topics: "b", settings: ["compat=0.4.0", "events"] },
      { topics: "c", settings: ["overwrite", "compat=0.4.0"] },
      { topics: "d", settings: ["format=value", "compat=0.4.0"] },
    ];
    const problems = problemsOf({ ...twoNodes().facts(), mqttRules });
    expect(problems.map(({ problem, fix }) => [problem, fix?.split(" mqtt-rule ")[1]])).toEqual(
      ['"#" overwrite', "b events", "c overwrite", "d format=value"].map((rule) => ["mqtt-rule-migrated", rule]),
    );
  });

  it("only notes a sender that corrects its values", () => {
    const { one, facts } = twoNodes();
    one.adjusted("mqtt", "valueOverwritten", 1, "x", [{ topic: "forecast", count: 1, settings: ["overwrite"] }]);
    expect(problemsOf(facts())).toEqual([]);
    expect(mqttRemarks(facts())).toMatchObject([{ remark: "mqtt-values-corrected" }]);
  });

  it("keeps the 20 most recent topics of a reason", () => {
    const { one } = twoNodes();
    for (let i = 0; i < 50; i++) one.refused("mqtt", "TYPE_MISMATCH", 1, "x", [{ topic: `t${i}`, count: 1 }]);
    const { count, topics = [] } = one.status[0]?.refused[0] ?? {};
    expect([count, topics.length, topics[0]?.topic]).toEqual([50, 20, "t49"]);
  });

  it("names the ports that a node could not open", () => {
    const unopenedPorts = { http: 18080, influx: 8086, mqtt: 1883 };
    expect(problemsOf(soundCluster({ 3: { node: { unopenedPorts } } })).map(({ text }) => text)).toEqual([
      "node 3 could not open http_port (18080), and runs without it",
      "node 3 could not open influx_port (8086), and runs without it",
      "node 3 could not open mqtt_port (1883), and runs without it",
    ]);
  });
});

describe("an example", () => {
  function shown(example: string, code: "REQUEST_INVALID" | "UNAUTHENTICATED" = "REQUEST_INVALID") {
    const { one } = twoNodes();
    one.refused("line", code, 1, example);
    return one.status[0]?.refused[0]?.example ?? "";
  }

  it("has no control characters, and at most 300 others", () => {
    expect(shown("a\u001b[2J\nb\u202e")).toBe("a\\u001b[2J\\nb\\u202e");
    for (const long of ["x".repeat(1e6), "\u001b".repeat(200), "🌊".repeat(200)]) {
      expect(shown(long)).toHaveLength(300);
      expect(shown(long).isWellFormed()).toBe(true);
    }
  });

  it.each([
    "cannot parse 'CREATE USER jo hunter2'",
    "cannot parse \"ALTER USER jo SET PASSWORD 'hunter2'\"",
    "cannot parse \"ALTR USER jo SET PASSWORD 'hunter2'\"",
    'line 1: login password="hunter2" x',
    'not JSON: {"password": "hunter2"',
    "POST /write?u=jo&p=hunter2",
    "Authorization: Token jo:hunter2",
  ])("ends before the password in %s", (example) => {
    expect(shown(example)).toBe(`${example.slice(0, shown(example).length - 3)}***`);
    expect(shown(example)).not.toContain("hunter2");
  });

  it("does not quote the user name of a failed login, which may be a password", () => {
    expect(shown("wrong password for user hunter2", "UNAUTHENTICATED")).not.toContain("hunter2");
  });
});
