import type { ContinuousQuery } from "@ringtide/cluster";
import type { Precision } from "@ringtide/common";
import type { ResultSet } from "@ringtide/query";
import { formatTimestamp, roughTicks } from "@ringtide/sql";
import { DataType, type Value } from "@ringtide/tsfile";
import type { Session } from "../session.ts";
import { showRows } from "../show-rows.ts";
import type { Definition } from "./definition.ts";
import type { ContinuousState } from "./states.ts";

const { TEXT, INT32, INT64 } = DataType;

/** Implements SHOW CONTINUOUS QUERIES, with the columns of the client's dialect. */
export function showContinuous(
  states: readonly ContinuousState[],
  { dialect, zone }: Session,
  precision: Precision,
  nameOf: (query: ContinuousQuery) => string,
): ResultSet {
  const column = (name: string, type: DataType, of: (state: ContinuousState) => Value | undefined) =>
    [name, type, states.map(of)] as const;
  if (dialect.lists.isLater)
    return showRows(
      column("CQId", TEXT, ({ name }) => name),
      column("Query", TEXT, ({ sql }) => sql),
      column("State", TEXT, ({ state }) => (state === "standing still" ? "INACTIVE" : "ACTIVE")),
    );
  const isOwn = dialect.name === "ringtide";
  const span = (name: string, key: "every" | "startBefore") =>
    column(name, INT64, ({ definition }) => definition && roughTicks(definition.timing[key], precision));
  const earlier = [
    column("cq name", TEXT, ({ name }) => name),
    span("every interval", "every"),
    span("for interval", "startBefore"),
    column("boundary", INT64, ({ definition }) => definition?.schedule.origin),
    column("query sql", TEXT, ({ definition, sql }) => (isOwn ? sql : (definition?.statement?.earlierText ?? sql))),
    column("target path", TEXT, ({ definition }) => definition && targetText(definition)),
  ] as const;
  if (!isOwn) return showRows(...earlier);
  const time = (ticks: bigint) => formatTimestamp(ticks, precision, zone);
  return showRows(
    ...earlier,
    column("user", TEXT, ({ user }) => user),
    column("state", TEXT, ({ state }) => state),
    column("node", INT32, ({ node }) => (node === 0 ? undefined : node)),
    column("last window", TEXT, ({ lastRange }) => lastRange && `[${time(lastRange.start)}, ${time(lastRange.end)})`),
    column("lag", INT64, ({ lagMs }) => BigInt(lagMs)),
    column("skipped", INT64, ({ skipped }) => BigInt(skipped)),
    column("last error", TEXT, ({ error }) => error),
    column("points", INT64, ({ output }) => output && BigInt(output.points)),
    column("waits for", TEXT, ({ waitsFor }) => waitsFor && nameOf(waitsFor)),
  );
}

function targetText({ statement, translated }: Definition): string {
  if (statement === undefined) return translated.targets.join(", ");
  const { into } = statement.body;
  if (into.form === "series") return into.series.map((nodes) => nodes.join(".")).join(", ");
  return into.devices.map(({ device, measurements }) => `${device.join(".")}(${measurements.join(", ")})`).join(", ");
}
