import { operate, type ProtocolsReport } from "@ringtide/client";
import { counted, durationText } from "@ringtide/common";
import type { Command } from "./command.ts";
import { nodesText, wrapped } from "./text.ts";

export const protocols: Command = {
  usage: "protocols",
  describe: "show what the HTTP and MQTT protocols have written, refused and adjusted",
  run: async ({ address, access }) => {
    const report = await operate(address, { do: "protocols" }, access);
    const { silentNodes } = report;
    const silent = silentNodes.length === 0 ? [] : [`not counted: no response from node ${nodesText(silentNodes)}`];
    return { json: report, text: [protocolsText(report.protocols), ...silent].join("\n") };
  },
};

type Totals = ProtocolsReport["protocols"][number];

const NAMES: Readonly<Record<string, string>> = {
  sql: "SQL over HTTP",
  rest: "IoTDB's REST API",
  line: "line protocol",
  mqtt: "MQTT",
  influxql: "InfluxQL",
  prometheus: "Prometheus's remote write",
  prometheus_read: "Prometheus's remote read",
};

export function protocolsText(totals: readonly Totals[]): string {
  if (totals.length === 0) return "nothing was written or refused over HTTP or MQTT since the nodes started";
  return ["HTTP and MQTT since the nodes started:", ...totals.flatMap(linesOf)].join("\n");
}

function topicText({ topic, count }: { readonly topic: string; readonly count: number }): string {
  return `${topic} (${count.toLocaleString("en-US")})`;
}

function linesOf({ protocol, points, writtenAgoMs, refused, adjusted }: Totals): readonly string[] {
  const last = writtenAgoMs === undefined ? "" : `, last ${durationText(writtenAgoMs)} ago`;
  const onlyReads = protocol === "influxql" || protocol === "prometheus_read";
  const written = onlyReads ? "" : ` ${counted(points, "point")} written${last}`;
  const eventLines = (verb: string, events: Totals["refused"]) =>
    events.flatMap(({ reason, count, agoMs, node, example, advice, topics }) => [
      wrapped(
        `${count.toLocaleString("en-US")} ${verb} (${reason}), last ${durationText(agoMs)} ago on node ${node}: ${example}`,
        "  ",
      ),
      ...(topics === undefined ? [] : [wrapped(`topics: ${topics.map(topicText).join(", ")}`, "    ")]),
      wrapped(`→ ${advice}`, "    "),
    ]);
  return [
    wrapped(`${NAMES[protocol] ?? protocol}:${written}`, ""),
    ...eventLines("refused", refused),
    ...eventLines("adjusted", adjusted),
  ];
}
