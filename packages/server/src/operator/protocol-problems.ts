import { durationText, ENDPOINTS, type ErrorCode, ttlsFor } from "@ringtide/common";
import type { AdvisedEvents, Problem, Remark } from "@ringtide/proto";
import { nodetool, onHost } from "./commands.ts";
import type { Evidence } from "./facts.ts";
import { isRetried, protocolsReport } from "./protocols.ts";

/** A rejection stops being a problem after this time, because the counters only restart with the node. */
const RECENT_MS = 5 * 60_000;
/** Overload is a problem for this long after the last shed write, and then a note for a day. */
const OVERLOADED_MS = 60_000;
const DAY_MS = 86_400_000;
/** Nobody reads the errors that these senders get, and they drop what is rejected. */
const UNATTENDED: Readonly<Record<string, string>> = { line: "line protocol", mqtt: "MQTT", prometheus: "Prometheus" };
/** The errors with which inserts lose data. The counters of the IoTDB port also include failed queries. */
const INSERT_ERRORS: ReadonlySet<string> = new Set<ErrorCode>([
  "TYPE_MISMATCH",
  "PATH_INVALID",
  "NO_PERMISSION",
  "SERIES_LIMIT",
  "TABLET_TOO_LARGE",
  "TIME_OUT_OF_RANGE",
]);

/** Finds HTTP and MQTT ports that are closed although they are configured, and senders that lose data. */
export function protocolProblems(evidence: Evidence): readonly Problem[] {
  return [
    ...unopenedPorts(evidence),
    ...rejectedWrites(evidence, false),
    ...lostTimes(evidence),
    ...overloadedNodes(evidence, 0, OVERLOADED_MS),
  ];
}

/** Neither past overload nor the rejections that anyone who reaches a port can cause may change doctor's exit code. */
export function protocolRemarks(evidence: Evidence): readonly Remark[] {
  return [
    ...rejectedWrites(evidence, true).map(({ text, advice }) => ({ remark: "sender-refused", text, advice })),
    ...rejectedIotdbCalls(evidence),
    ...growingDatabases(evidence),
    ...overloadedNodes(evidence, OVERLOADED_MS, DAY_MS).map(({ text, advice }) => ({
      remark: "was-overloaded",
      text,
      advice,
    })),
  ];
}

/** Prometheus's series end with their pods and containers. A node keeps them in memory until they expire. */
function growingDatabases({ statuses, ttls, expiresSeries }: Evidence): readonly Remark[] {
  const counts = Array.from(statuses.values()).flatMap((status) => status?.protocols ?? []);
  return Array.from(new Set(counts.flatMap(({ databases = [] }) => databases))).flatMap((path) => {
    const hasTtl = ttlsFor(ttls, path).length > 0;
    const expires = expiresSeries?.(path);
    if (expires === undefined || (expires && hasTtl)) return [];
    return {
      remark: "series-never-expire",
      text: `${path} receives remote writes and has no ${hasTtl ? "EXPIRE_SERIES" : "TTL"}, so series that have ended stay in memory`,
      advice: `run ALTER DATABASE ${path} WITH ${hasTtl ? "" : "TTL=90d, "}EXPIRE_SERIES=true${hasTtl ? "" : ", with the time for which you need the samples"}`,
    };
  });
}

/** Telegraf's `iotdb` output drops rejected values without a message. Queries cause these errors too, so this is only a note. */
function rejectedIotdbCalls(evidence: Evidence): readonly Remark[] {
  const { protocols } = protocolsReport(evidence, { withClientPorts: true });
  const refused = protocols.find(({ protocol }) => protocol === "iotdb")?.refused ?? [];
  return refused
    .filter(({ reason, agoMs }) => agoMs < RECENT_MS && INSERT_ERRORS.has(reason))
    .map(({ reason, agoMs, node, example, advice }) => ({
      remark: "iotdb-refused",
      text: `node ${node} rejected a request of an IoTDB client with ${reason} ${durationText(agoMs)} ago: ${example}`,
      advice,
    }));
}

/** Finds the nodes whose last shed write has an age in the given range. */
function overloadedNodes(evidence: Evidence, minAgeMs: number, maxAgeMs: number): readonly Problem[] {
  return Array.from(evidence.statuses).flatMap(([node, status]) => {
    const shed = status?.shedWrites;
    if (shed === undefined || shed.agoMs < minAgeMs || shed.agoMs >= maxAgeMs) return [];
    return {
      problem: "overloaded",
      text: `node ${node} received more writes than it could commit, ${durationText(shed.agoMs)} ago. Since its start, it has rejected ${shed.rejected} requests, and dropped ${shed.abandoned} whose senders had disconnected`,
      advice:
        "senders that retry lose nothing while their buffers last, and a backlog after an outage clears by itself. If the overload persists, spread the senders over all nodes, or add nodes",
      commands: [nodetool(evidence, "protocols")],
    };
  });
}

/** A wrong password, or bytes that are not MQTT, such as those of a port scanner. */
function mayBeStranger(protocol: string, { reason }: AdvisedEvents): boolean {
  return reason === "UNAUTHENTICATED" || (protocol === "mqtt" && reason === "FRAME_MALFORMED");
}

/** The adjustments of line protocol after which points cannot be found at their time. */
const LOST_TIMES: Readonly<Record<string, { readonly problem: string; readonly what: string }>> = {
  timeCollided: { problem: "times-collide", what: "overwrote points whose times differ by less than its precision" },
  timeIn1970: { problem: "times-in-1970", what: "received line protocol with times in January 1970" },
};

function lostTimes(evidence: Evidence): readonly Problem[] {
  const line = protocolsReport(evidence).protocols.find(({ protocol }) => protocol === "line");
  return (line?.adjusted ?? []).flatMap(({ reason, agoMs, node, example, advice }) => {
    const kind = LOST_TIMES[reason];
    if (kind === undefined || agoMs >= RECENT_MS) return [];
    const text = `node ${node} ${kind.what}, ${durationText(agoMs)} ago: ${example}`;
    return { problem: kind.problem, text, advice, commands: [nodetool(evidence, "protocols")] };
  });
}

function unopenedPorts(evidence: Evidence): readonly Problem[] {
  return Array.from(evidence.statuses).flatMap(([node, status]) =>
    (["http", "influx", "mqtt"] as const).flatMap((endpoint) => {
      const port = status?.unopenedPorts?.[endpoint];
      if (port === undefined) return [];
      const key = ENDPOINTS[endpoint].port;
      return {
        problem: "port-not-open",
        text: `node ${node} could not open ${key} (${port}), and runs without it`,
        advice: `the node's log gives the reason. If another program uses the port, stop it or change ${key} (0 disables it). Then restart the node`,
        commands: [onHost(evidence, node, `ss -ltnp sport = :${port}`)],
      };
    }),
  );
}

/**
 * Leaves out the errors on which senders retry, whose causes other checks report, and UNSUPPORTED, which clients get
 * for queries that carry no data.
 */
function rejectedWrites(evidence: Evidence, ofStrangers: boolean): readonly Problem[] {
  return protocolsReport(evidence).protocols.flatMap(({ protocol, refused }) => {
    const name = UNATTENDED[protocol];
    if (name === undefined) return [];
    return refused
      .filter((events) => events.agoMs < RECENT_MS && events.reason !== "UNSUPPORTED" && !isRetried(events))
      .filter((events) => mayBeStranger(protocol, events) === ofStrangers)
      .map(({ reason, agoMs, node, example, advice }) => ({
        problem: "writes-refused",
        text: `node ${node} rejected ${name} data with ${reason} ${durationText(agoMs)} ago: ${example}`,
        advice,
        commands: [nodetool(evidence, "protocols")],
      }));
  });
}
