import type { NodeStatus } from "@ringtide/cluster";
import { type NodeId, VERSION } from "@ringtide/common";
import type { ResultSet } from "@ringtide/query";
import { type ColumnBatch, columnFromValues, DataType, type TimeVector, type Value } from "@ringtide/tsfile";
import type { Dialect, ListStyle } from "./dialects/dialect.ts";
import type { ReloadedKey } from "./options.ts";

type ShownColumn = readonly [name: string, type: DataType, values: readonly (Value | undefined)[]];

/** Builds a small result from values in memory, with or without timestamps. */
export function showRows(first: ShownColumn, ...others: readonly ShownColumn[]): ResultSet;
export function showRows(times: TimeVector, ...columns: readonly ShownColumn[]): ResultSet;
export function showRows(...parts: readonly (TimeVector | ShownColumn)[]): ResultSet {
  const times = parts.find((part): part is TimeVector => "offsets" in part);
  const columns = parts.filter((part): part is ShownColumn => !("offsets" in part));
  const batch: ColumnBatch = {
    rows: columns[0]?.[2].length ?? 0,
    times,
    columns: columns.map(([, type, values]) => columnFromValues(type, values)),
  };
  return {
    columns: columns.map(([name, type]) => ({ name, type })),
    hasTime: times !== undefined,
    descending: false,
    timesOrdered: false,
    operation: "SHOW",
    batches: (async function* () {
      if (batch.rows > 0) yield batch;
    })(),
  };
}

/** Builds the result of LOAD CONFIGURATION: the keys that have changed. */
export function showReloaded(keys: readonly ReloadedKey[]): ResultSet {
  return showRows(
    ["key", DataType.TEXT, keys.map(({ key }) => key)],
    ["takes effect", DataType.TEXT, keys.map(({ isLive }) => (isLive ? "now" : "after a restart"))],
  );
}

export function showVersion({ release, lists }: Dialect): ResultSet {
  const version = [lists.version, DataType.TEXT, [release]] as const;
  return lists.isLater ? showRows(version, ["BuildInfo", DataType.TEXT, [`Ringtide ${VERSION}`]]) : showRows(version);
}

/** Implements SHOW DATANODES. IoTDB clients connect to every listed node, so they get only those with an address. */
export function showDataNodes(
  statuses: ReadonlyMap<NodeId, NodeStatus | undefined>,
  { hasAllNodes }: ListStyle,
): ResultSet {
  const nodes = Array.from(statuses).filter(([, status]) => hasAllNodes || status?.iotdb !== undefined);
  return showRows(
    ["NodeID", DataType.INT32, nodes.map(([node]) => node)],
    ["Status", DataType.TEXT, nodes.map(([, status]) => (status === undefined ? "Unknown" : "Running"))],
    ["RpcAddress", DataType.TEXT, nodes.map(([, status]) => status?.iotdb?.host)],
    ["RpcPort", DataType.INT32, nodes.map(([, status]) => status?.iotdb?.port)],
  );
}
