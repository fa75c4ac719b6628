/* How to connect programs to this cluster, and what has become of their writes. */

import type { AdvisedEvents, ProtocolsReport, RejectedUnit } from "@ringtide/proto";
import type { JSX } from "preact";
import { report } from "../api/calls.ts";
import { usePoll } from "../api/poll.ts";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { ageText, counted, countText, nodesText, sentence } from "../ui/format.ts";
import { Badge, Card, Choice, Loaded, Notice } from "../ui/parts.tsx";
import { href, replaceRoute, useRoute } from "../ui/route.ts";
import { Table, type TableColumn } from "../ui/table.tsx";
import { PROGRAMS, stepsOf } from "./programs.ts";

export function ConnectPage(): JSX.Element {
  const login = useConsole();
  const named = useRoute().parameters.get("program");
  const program = PROGRAMS.find((each) => each === named) ?? "curl";
  const usable = login.nodes.filter(({ state }) => state === "up");
  const omitted = usable.length === 0 ? [] : login.nodes.filter((node) => !usable.includes(node));
  const steps = stepsOf(program, omitted.length === 0 ? login : { ...login, nodes: usable });
  return (
    <>
      <Notice tone="info">
        Have a CSV file or a workbook? Drop it on any page, or <a href={href("import")}>choose the file</a>.
      </Notice>
      <Card title="Connect a program" aside="The first write creates its database and series">
        <div>
          <Choice
            label="Program"
            options={PROGRAMS.map((each) => [each, each] as const)}
            value={program}
            onChange={(chosen) => replaceRoute("connect", { program: chosen })}
          />
        </div>
        {omitted.length > 0 && (
          <Notice tone="info">
            The examples leave out {omitted.map(({ node, state }) => `node ${node} (${state})`).join(", ")}.
          </Notice>
        )}
        {steps.map(([instruction, text]) => (
          <div key={instruction} class="step">
            <p>{instruction}</p>
            <Code text={text} />
          </div>
        ))}
        <p class="muted">
          Written data appears in the <a href={href("explorer")}>explorer</a>.
          {!login.hasPassword && " Until root has a password, only the node's own machine can connect without one."}
        </p>
      </Card>
      {login.may.monitor && <Protocols />}
    </>
  );
}

/** The name of each protocol, and the unit in which it counts writes. */
const PROTOCOLS: Readonly<Record<string, readonly [title: string, unit?: string]>> = {
  line: ["Line protocol", "point"],
  mqtt: ["MQTT", "point"],
  sql: ["SQL over HTTP", "point"],
  client: ["Ringtide's client", "row"],
  iotdb: ["IoTDB's clients", "row"],
  rest: ["IoTDB's REST API", "point"],
  influxql: ["InfluxQL"],
  prometheus: ["Prometheus's remote write", "point"],
  prometheus_read: ["Prometheus's remote read"],
};

const titleOf = (protocol: string): string => PROTOCOLS[protocol]?.[0] ?? protocol;
const unitOf = (protocol: string): string | undefined => PROTOCOLS[protocol]?.[1];

function sumOf(events: readonly AdvisedEvents[], key: "count" | RejectedUnit): number {
  return events.reduce((sum, each) => sum + (each[key] ?? 0), 0);
}

function requestsOf(refused: readonly AdvisedEvents[]): number {
  return sumOf(refused, "count") - sumOf(refused, "points") - sumOf(refused, "unreadable");
}

/** Nobody knows how many points such input had. */
function unreadableText(protocol: string, count: number): string {
  if (protocol === "line") return counted(count, "unreadable line");
  return counted(count, "unreadable message or part", "unreadable messages or parts");
}

function rejectedCell({ protocol, refused }: Totals): JSX.Element | string {
  // The errors of the other protocols count as refused requests.
  if (unitOf(protocol) !== "point") return "–";
  const unreadable = sumOf(refused, "unreadable");
  return (
    <>
      {counted(sumOf(refused, "points"), "point")}
      {unreadable > 0 && <small>and {unreadableText(protocol, unreadable)}</small>}
    </>
  );
}

function countCell(reason: Reason): JSX.Element | string {
  const { protocol, count, points = 0, unreadable = 0, isRefused, lacksUnits } = reason;
  if (!isRefused || lacksUnits) return countText(count);
  const requests = requestsOf([reason]);
  return (
    <>
      {points > 0 && <div>{counted(points, "point")}</div>}
      {unreadable > 0 && <div>{unreadableText(protocol, unreadable)}</div>}
      {requests > 0 && <div>{counted(requests, "request")}</div>}
    </>
  );
}

type Totals = ProtocolsReport["protocols"][number];

const REJECTED_COLUMNS: readonly TableColumn<Totals>[] = [
  { title: "Rejected", kind: "number", cell: rejectedCell },
  { title: "Refused requests", kind: "number", cell: ({ refused }) => countText(requestsOf(refused)) },
];
const MIXED_COLUMNS: readonly TableColumn<Totals>[] = [
  {
    title: "Rejected points, lines and requests",
    kind: "number",
    cell: ({ refused }) => countText(sumOf(refused, "count")),
  },
];

const totalColumns = (lacksUnits: boolean): readonly TableColumn<Totals>[] => [
  { title: "Protocol", kind: "wide", cell: ({ protocol }) => titleOf(protocol) },
  {
    title: "Written",
    kind: "number",
    cell: ({ protocol, points }) => (points === 0 ? "–" : counted(points, unitOf(protocol) ?? "point")),
  },
  ...(lacksUnits ? MIXED_COLUMNS : REJECTED_COLUMNS),
  { title: "Adjusted", kind: "number", cell: ({ adjusted }) => countText(sumOf(adjusted, "count")) },
  {
    title: "Last write",
    kind: "number",
    cell: ({ writtenAgoMs }) => (writtenAgoMs === undefined ? "–" : `${ageText(writtenAgoMs)} ago`),
  },
];

type Reason = AdvisedEvents & { readonly protocol: string; readonly isRefused: boolean; readonly lacksUnits: boolean };

const REASON_COLUMNS: readonly TableColumn<Reason>[] = [
  {
    title: "Reason",
    cell: ({ protocol, reason, isRefused }) => (
      <>
        <Badge tone={isRefused ? "bad" : "warning"}>{reason}</Badge>
        <small>
          {isRefused ? "rejected" : "adjusted"} · {titleOf(protocol)}
        </small>
      </>
    ),
  },
  {
    title: "Last example",
    kind: "wide",
    cell: ({ example, advice }) => (
      <>
        {example}
        <small>{sentence(advice)}</small>
      </>
    ),
  },
  { title: "Count", kind: "number", cell: countCell },
  { title: "Last", kind: "number", cell: ({ agoMs, node }) => `${ageText(agoMs)} ago on node ${node}` },
];

function Protocols(): JSX.Element {
  const polled = usePoll((signal) => report("protocols", signal), 2000);
  const lacksUnits = polled.data?.lacksUnits === true;
  const reasonsOf = ({ protocol, refused, adjusted }: Totals): readonly Reason[] => [
    ...refused.map((events) => ({ ...events, protocol, isRefused: true, lacksUnits })),
    ...adjusted.map((events) => ({ ...events, protocol, isRefused: false, lacksUnits })),
  ];
  return (
    <Card title="What has arrived" aside="On all nodes, since they started">
      <Loaded of={polled}>
        {({ protocols, silentNodes }) => {
          const reasons = protocols.flatMap(reasonsOf).toSorted((a, b) => a.agoMs - b.agoMs);
          return (
            <>
              {silentNodes.length > 0 && (
                <Notice tone="info">The counts do not include {nodesText(silentNodes)}.</Notice>
              )}
              {protocols.length === 0 ? (
                <p class="muted">Nothing yet. Writes and their errors appear here within seconds.</p>
              ) : (
                <Table label="Protocols" columns={totalColumns(lacksUnits)} rows={protocols} />
              )}
              {reasons.length > 0 && (
                <Table label="Rejections and adjustments" columns={REASON_COLUMNS} rows={reasons} />
              )}
            </>
          );
        }}
      </Loaded>
    </Card>
  );
}
