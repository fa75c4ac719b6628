import { type Config, MAX_PATH_LENGTH, RingtideError, splitSeries, utf8Bytes } from "@ringtide/common";
import type { MqttPreview, PreviewedEvents, PreviewedPoint } from "@ringtide/proto";
import type { Principal, TopicCount } from "@ringtide/session";
import { formatTimestamp } from "@ringtide/sql";
import { DataType, SeriesType, seriesTypeOf, type Typed, typeName } from "@ringtide/tsfile";
import { NameCache } from "../lines/name-cache.ts";
import { timeProblem } from "../rows/batch-write.ts";
import { mismatch, needsDouble, noteReinterpreted, pathTooLong, typeOfNewSeries } from "../rows/device-values.ts";
import { expiredRows } from "../rows/expired-rows.ts";
import type { Layout } from "../rows/parsed-rows.ts";
import { Gathering } from "./gathering.ts";
import type { Sender } from "./message.ts";
import { Payloads } from "./payloads.ts";
import { checkedRule } from "./rule-syntax.ts";
import type { ReadingNode } from "./text-series.ts";
import { filterFor, ruleFor, suggestedRule } from "./topics.ts";

/** These bound the response. */
const MAX_MESSAGE_LENGTH = 256 * 1024;
const MAX_PATH_CHARACTERS = 2 * 1024 * 1024;
const MAX_POINTS = 20_000;
const MAX_EXAMPLE_LENGTH = 500;

const NO_SENDER: Sender = { from: "", proceed: () => undefined, fail: () => undefined };

type PreviewNode = ReadingNode & { readonly config: Config };

interface Sample {
  readonly topic: string;
  readonly payload: string;
  /** If there are any, they take the place of the stored rules. */
  readonly settings: readonly string[];
}

interface Point {
  readonly path: string;
  readonly time: bigint;
  readonly cell: number;
}

/** Reads a message as the MQTT port would if it were the first on its topic, and writes nothing. */
export async function previewMessage(node: PreviewNode, principal: Principal, sample: Sample): Promise<MqttPreview> {
  const { cluster, sessions, config } = node;
  const { topic, payload, settings } = sample;
  if (/[+#]/.test(topic))
    throw new RingtideError("REQUEST_INVALID", "write the topic of one message, without + and #, such as meter/7");
  if (topic.length + payload.length > MAX_MESSAGE_LENGTH) throw tooLarge();
  const rules =
    settings.length > 0 ? [checkedRule({ topics: filterFor(topic), settings })] : cluster.metaState.mqttRules;
  const payloads = new Payloads(node, config, new NameCache(), { rules, now: cluster.time.nowTicks() });
  const into = new Gathering();
  const arrivals: bigint[] = [];
  into.receipts.push({ sender: NO_SENDER, topic, qos: 0, id: 0, arrivedMs: 0, isDone: false, refusal: undefined });
  payloads.read({ topic, payload: utf8Bytes(payload), isRetained: false, isResent: false }, into, arrivals);
  if (into.sparkplug.length > 0)
    throw new RingtideError(
      "UNSUPPORTED",
      "a Sparkplug message is binary and needs no rule, so it cannot be tested: see nodetool protocols for what was not stored",
    );
  await payloads.texts.choose(into);
  into.adjusted(
    "expired",
    expiredRows(into.batch, cluster).length,
    "the time is older than the TTL, so no query would return the row",
  );

  const bySeries = Map.groupBy(writablePoints(into, node), ({ path }) => path);
  const paths = Array.from(bySeries.keys());
  // The result reveals which series exist, and their types.
  const needs = paths.map((path) => ({ privilege: "READ_TIMESERIES", path }) as const);
  await sessions.require(principal, needs, "a test of an MQTT message");
  const existing = await sessions.shared.existingSeries(paths);
  const context = { into, config, arrivals: new Set(arrivals) };
  const points = Array.from(bySeries).flatMap(([path, all]) =>
    storedPoints(all, wouldWiden(node, path, all, into) ? { type: DataType.DOUBLE } : existing.get(path), context),
  );

  const refused: PreviewedEvents[] = [];
  const adjusted: PreviewedEvents[] = [];
  let advised: readonly string[] | undefined;
  const listIn =
    (list: PreviewedEvents[]) => (reason: string, count: number, example: string, topics: readonly TopicCount[]) => {
      list.push({ reason, count, example: example.slice(0, MAX_EXAMPLE_LENGTH).toWellFormed() });
      advised ??= topics[0]?.settings;
    };
  into.refusals.report(listIn(refused));
  into.adjustments.report(listIn(adjusted));
  const rule = ruleFor(topic, rules);
  const suggested = advised && suggestedRule(topic, advised, rule);
  return { ...(rule && { rule }), points, refused, adjusted, ...(suggested && { suggestedRule: suggested }) };
}

function writablePoints(into: Gathering, { config }: PreviewNode): readonly Point[] {
  const { batch } = into;
  const points: Point[] = [];
  let characters = 0;
  for (let row = 0; row < batch.rows; row++)
    for (const [i, name] of (batch.layouts[row] as Layout).measurements.entries()) {
      const path = `${batch.devices[row]}.${name}`;
      characters += path.length;
      if (characters > MAX_PATH_CHARACTERS || points.length === MAX_POINTS) throw tooLarge();
      const problem = path.length > MAX_PATH_LENGTH ? pathTooLong(path) : timeProblem(batch, row, config);
      if (problem !== undefined) into.refuse(problem);
      else points.push({ path, time: batch.timeOf(row), cell: (batch.starts[row] as number) + i });
    }
  return points;
}

/** Only a node with a replica knows whether a type was inferred. The history of the series is not examined. */
function wouldWiden({ cluster }: PreviewNode, path: string, points: readonly Point[], { batch }: Gathering): boolean {
  const { device, measurement } = splitSeries(path);
  const series = cluster.data.localSchemaOf(device)?.find(device, measurement);
  return series?.isInferred === true && points.some(({ cell }) => needsDouble(batch, cell));
}

/** Converts the points of one series to its type. Of several with one time, the last is stored. */
function storedPoints(
  points: readonly Point[],
  series: Typed | undefined,
  { into, config, arrivals }: { into: Gathering; config: Config; arrivals: ReadonlySet<bigint> },
): readonly PreviewedPoint[] {
  const { batch } = into;
  const cells = points.map(({ cell }) => cell);
  const type = series === undefined ? typeOfNewSeries(batch, cells) : seriesTypeOf(series);
  const byTime = new Map<bigint, PreviewedPoint>();
  for (const { path, time, cell } of points) {
    const value = batch.valueAs(cell, type);
    if (value === undefined) {
      into.refuse(mismatch(path, type, batch.valueAt(cell)));
      continue;
    }
    noteReinterpreted(into.adjustments, { batch, cell, origin: 0 }, path, type);
    byTime.set(time, {
      path,
      time: formatTimestamp(time, config.timestampPrecision, config.timeZone),
      isArrivalTime: arrivals.has(time),
      type: typeName(type),
      // A FLOAT is accepted only if it prints as the number that was sent.
      value: String(type === SeriesType.FLOAT ? Number(batch.valueAt(cell)) : value),
      isNewSeries: series === undefined,
    });
  }
  return Array.from(byTime.values());
}

function tooLarge(): RingtideError {
  return new RingtideError("TABLET_TOO_LARGE", "the message is too large to show: test it with a few of its rows");
}
