import { ERRORS, type ErrorCode, isErrorCode, isTransient, type NodeId, RingtideError } from "@ringtide/common";
import type { AdvisedEvents, ProtocolEvents, ProtocolStatus, ProtocolsReport, TopicEvents } from "@ringtide/proto";
import type { Adjustment } from "@ringtide/session";
import type { ClusterFacts } from "./facts.ts";

const MAX_TOPICS = 20;

type Facts = Pick<ClusterFacts, "statuses" | "precision">;
type Counted = ProtocolStatus & { readonly node: NodeId };

/** Adds up the protocol counters of all nodes that respond. */
export function protocolsReport({ statuses, precision }: Facts, { withClientPorts = false } = {}): ProtocolsReport {
  const counted = Array.from(statuses).flatMap(([node, status]) => {
    const { protocols = [], clientPorts = [] } = status ?? {};
    return [...protocols, ...(withClientPorts ? clientPorts : [])].map((counts): Counted => ({ ...counts, node }));
  });
  const protocols = Array.from(
    Map.groupBy(counted, ({ protocol }) => protocol),
    ([protocol, ofNodes]) => {
      const agesMs = ofNodes.flatMap(({ writtenAgoMs }) => writtenAgoMs ?? []);
      return {
        protocol,
        points: ofNodes.reduce((sum, { points }) => sum + points, 0),
        ...(agesMs.length > 0 && { writtenAgoMs: Math.min(...agesMs) }),
        refused: totalsOf(ofNodes, "refused", refusalAdvice),
        adjusted: totalsOf(ofNodes, "adjusted", ({ reason }) => adjustmentAdvice(reason, precision)),
      };
    },
  );
  return {
    protocols: protocols.sort((a, b) => (a.protocol < b.protocol ? -1 : 1)),
    silentNodes: Array.from(statuses).flatMap(([node, status]) => (status === undefined ? [node] : [])),
  };
}

/** Adds up the events of each reason, and keeps the most recent example. */
function totalsOf(
  ofNodes: readonly Counted[],
  kind: "refused" | "adjusted",
  adviceFor: (last: ProtocolEvents) => string,
): readonly AdvisedEvents[] {
  const all = ofNodes.flatMap((counts) => counts[kind].map((events) => ({ ...events, node: counts.node })));
  const totals = new Map<string, AdvisedEvents>();
  for (const events of all.sort((a, b) => a.agoMs - b.agoMs)) {
    const last = totals.get(events.reason);
    totals.set(events.reason, last === undefined ? { ...events, advice: adviceFor(events) } : added(last, events));
  }
  return Array.from(totals.values(), (total) => {
    const topics = topicTotals(all.flatMap((events) => (events.reason === total.reason ? (events.topics ?? []) : [])));
    return topics.length === 0 ? total : { ...total, topics };
  });
}

function added(total: AdvisedEvents, more: ProtocolEvents): AdvisedEvents {
  const points = (total.points ?? 0) + (more.points ?? 0);
  const unreadable = (total.unreadable ?? 0) + (more.unreadable ?? 0);
  return {
    ...total,
    count: total.count + more.count,
    ...(points > 0 && { points }),
    ...(unreadable > 0 && { unreadable }),
  };
}

function topicTotals(all: readonly TopicEvents[]): readonly TopicEvents[] {
  const totals = new Map<string, TopicEvents>();
  for (const events of all.toSorted((a, b) => a.agoMs - b.agoMs)) {
    const last = totals.get(events.topic) ?? { ...events, count: 0 };
    totals.set(events.topic, { ...last, count: last.count + events.count });
  }
  return Array.from(totals.values()).slice(0, MAX_TOPICS);
}

/** True if the sender was told to try again. A code of a later release counts as lasting. */
export function isRetried({ reason, example }: ProtocolEvents): boolean {
  return isErrorCode(reason) && isTransient(new RingtideError(reason, example));
}

/** Replaces the help of the error table where that does not tell the operator of a sender what to do. */
const REFUSAL_ADVICE: Readonly<Partial<Record<ErrorCode, string>>> = {
  UNAUTHENTICATED:
    "Correct the sender's user name and password, or its token: one from CREATE TOKEN, or USER:PASSWORD. The audit log has the sender's address.",
  NO_PERMISSION:
    "Grant the missing privilege (docs/users.md). While root has its initial password, other machines are rejected too: set a password, or see needs_password.",
  TYPE_MISMATCH:
    "A series keeps the type that it was created with. Make the sender use that type or another name, or drop the series with DELETE TIMESERIES. An integer series takes fractions after ALTER TIMESERIES … SET DATA TYPE DOUBLE.",
  TIME_OUT_OF_RANGE: "Check that the sender's timestamps have the unit that it declares, or that the protocol assumes.",
  REQUEST_INVALID: "Correct the sender: the example says what is wrong with its data or parameters.",
  TABLET_TOO_LARGE: "Make the sender use smaller batches, lines or messages.",
};

function refusalAdvice(last: ProtocolEvents): string {
  const { reason } = last;
  if (!isErrorCode(reason)) return ASK_NEWER_NODE;
  const help = REFUSAL_ADVICE[reason] ?? ERRORS[reason].help;
  return isRetried(last) ? `${help} Senders that retry lose nothing while their buffers last.` : help;
}

const ASK_NEWER_NODE = "A node of a later release reported this. Ask that node for advice.";

function adjustmentAdvice(reason: string, precision: Facts["precision"]): string {
  const advice: Readonly<Record<string, string>> = {
    timeTruncated: `Timestamp digits finer than the cluster's precision (${precision}) were truncated. That is harmless unless a series has several points within 1 ${precision}, which overwrite each other. Only a new cluster can have another timestamp_precision.`,
    timeCollided: `Points of one series were less than 1 ${precision} apart, and only the last one was kept. Check that the parameter precision is the unit of the sender's timestamps. If it is, tell the points apart with a tag, or move to a new cluster with timestamp_precision=ns.`,
    timeIn1970:
      "Set the parameter precision in the sender's URL to the unit of its timestamps. Without it, they are read as nanoseconds. Then send the data again, and delete the points in 1970.",
    fieldRenamed: "A field cannot be called time, so it got another name. It does not set the timestamp of its line.",
    metadataSkipped: "The types and help texts of metrics are not stored. No action is needed.",
    exemplarSkipped: "Exemplars are not stored. Remove send_exemplars from Prometheus's remote_write.",
    histogramSkipped: "Native histograms are not stored. Make Prometheus scrape classic histograms too.",
    retainedSkipped:
      "A bridge sends all retained messages again when it connects. Those without a timestamp are old values, and are not stored. No action is needed.",
    systemTopicSkipped: "Topics that begin with $ carry a broker's own state, and are not stored. No action is needed.",
    valueSkipped:
      "A value that no series can hold was left out, and the rest of its message was written. For locf and durations, the previous value still holds. An MQTT rule with availability records such gaps.",
    valueConverted: "A value was converted to the type of its series. If the example is right, no action is needed.",
    numberAsText:
      "Text cannot be plotted or averaged. If these are readings and the series got its type from a first value such as n/a, drop it with DELETE TIMESERIES, which deletes its points. If they are text, say so with a rule with format=text.",
    numberQuoted:
      "A number in quotes creates a TEXT series, unless a rule says numbers. Existing series keep their type until they are dropped.",
    valueOverwritten:
      "A series has one value for each time. In a rule, tags= separates sensors, time=arrival replaces a clock that stands still, events keeps each value of JSON, and overwrite accepts corrections.",
    repeatSkipped: "A message was sent again, and its values were stored once. No action is needed.",
    rowsMixed: "All values are stored, a tick apart. A rule with tags= or name= gives each sensor its own series.",
    topicShared: "All values are stored, but in the same series. A rule with tags= gives each sensor its own.",
    rowsUnnamed:
      "One series may get the values of different sensors. In a rule, rows= reads each element as a row, and name= or tags= chooses its series.",
    formatGuessed: "The payload was not in a standard format. nodetool mqtt-test shows how it is read.",
    skippedByRule: "A rule with ignore, skip or overwrite discarded this. nodetool mqtt-rule lists the rules.",
    keyMissing:
      "A message lacks a key that its rule names, and was stored without that setting. Check the spelling with nodetool mqtt-test.",
    timeReplaced:
      "The arrival time was used, and a JSON key was stored as a value. Set the device's clock. If the key is a counter, add a rule with time=arrival. If the time is right, state its unit in a rule, or send it with an offset.",
    timeUnused: "The arrival time is wrong for a message that was delayed. A rule with time= uses the device's own.",
    timeGuessed:
      "A message did not state the unit or zone of its time. If the example was read correctly, no action is needed. Otherwise add a rule with unit= or zone= (nodetool mqtt-rule).",
    timeShifted:
      "Messages on one topic had no timestamp or the same second, and got consecutive times so that none overwrites another. For exact times, put a timestamp with milliseconds into each message.",
    messageDropped:
      "Messages with QoS 0 could not be written within 30 s, or were still unread when the node closed their connection. Their senders do not retry. Publish with QoS 1.",
    aliasUnknown:
      "These Sparkplug values were not stored, because the birth that names them is missing. Restart the edge node, or request a rebirth from your host application. Let the bridge forward all of spBv1.0/#, with upgrade_outgoing_qos true.",
    sequenceGap:
      "Sparkplug messages were lost on their way, or went to another node. Sparkplug uses QoS 0, so set upgrade_outgoing_qos true in mosquitto. If a birth was among them, request a rebirth from your host application.",
    deathSkipped:
      "A Sparkplug death belonged to an earlier connection, and came after the next birth. No action is needed.",
    commandSkipped: "Sparkplug commands are requests rather than readings, and are not stored. No action is needed.",
    expired:
      "The data was already older than its TTL, so no query returns it. Check the sender's clock, its timestamp unit (in line protocol, the parameter precision), and SHOW ALL TTL.",
  } satisfies Record<Adjustment, string>;
  return advice[reason] ?? ASK_NEWER_NODE;
}
