import {
  type ClusterApi,
  type Consistency,
  endpointAddress,
  type NodeRecord,
  type NodeStatus,
  replicaIn,
} from "@ringtide/cluster";
import { bytesText, FOREVER_MS, META_GROUP, PathPattern, splitPath, ttlFinder, ttlText } from "@ringtide/common";
import type { ResultSet } from "@ringtide/query";
import type { Statement } from "@ringtide/sql";
import { columnAt, DataType, type Value, valuesIn } from "@ringtide/tsfile";
import type { Session } from "../session.ts";
import { showRows } from "../show-rows.ts";

/* The SHOW statements about the cluster, with IoTDB's columns. Columns that do not apply to Ringtide are null. */

const { TEXT, INT32, INT64, BOOLEAN } = DataType;

type Asked<Kind> = Extract<Statement, { readonly kind: Kind }>;
type Column<Row> = readonly [name: string, type: DataType, valueOf?: (row: Row) => Value | undefined];

interface Member extends NodeRecord {
  /** The node's report on itself, or undefined if it does not respond. */
  readonly status: NodeStatus | undefined;
  readonly state: "Running" | "ReadOnly" | "Removing" | "Unknown";
}

function table<Row>(rows: readonly Row[], first: Column<Row>, ...others: readonly Column<Row>[]): ResultSet {
  const filled = ([name, type, pick]: Column<Row>) => [name, type, rows.map((row) => pick?.(row))] as const;
  return showRows(filled(first), ...others.map(filled));
}

async function membersOf(cluster: ClusterApi): Promise<readonly Member[]> {
  const statuses = await cluster.clusterStatus();
  const { members, isReadOnly } = cluster.metaState;
  return members.map((record) => {
    const status = statuses.get(record.id);
    const state = record.isLeaving ? "Removing" : isReadOnly ? "ReadOnly" : "Running";
    return { ...record, status, state: status === undefined ? "Unknown" : state };
  });
}

const rpcOf = ({ status }: Member) => endpointAddress(status, "iotdb");
const roleOf = (role: string | undefined) => role && (role === "leader" ? "Leader" : "Follower");

const NODE_ID: Column<Member> = ["NodeID", INT32, ({ id }) => id];
const NODE_TYPE: Column<Member> = ["NodeType", TEXT, () => "DataNode"];
const STATUS: Column<Member> = ["Status", TEXT, ({ state }) => state];
const HOST: Column<Member> = ["InternalAddress", TEXT, ({ addresses }) => addresses.host];
const PORT: Column<Member> = ["InternalPort", INT32, ({ addresses }) => addresses.metaPort];
const RPC_HOST: Column<Member> = ["RpcAddress", TEXT, (member) => rpcOf(member)?.host];
const RPC_PORT: Column<Member> = ["RpcPort", INT32, (member) => rpcOf(member)?.port];
const PORTS: readonly Column<Member>[] = [
  ["ConfigConsensusPort", TEXT, ({ addresses }) => String(addresses.metaPort)],
  RPC_HOST,
  ["RpcPort", TEXT, (member) => rpcOf(member)?.port.toString()],
  ...["MppPort", "SchemaConsensusPort", "DataConsensusPort"].map(
    (name): Column<Member> => [name, TEXT, ({ addresses }) => String(addresses.dataPort)],
  ),
];

interface Shower {
  readonly cluster: ClusterApi;
  readonly session: Session;
  readonly defaultConsistency: () => Consistency;
}

export async function showCluster({ what }: Asked<"showCluster">, shower: Shower): Promise<ResultSet> {
  const { cluster, session } = shower;
  switch (what) {
    case "id":
      return showRows(["ClusterId", TEXT, [cluster.record.clusterUuid]]);
    case "variables":
      return showVariables(shower);
    case "locks":
      // Each group applies its entries one at a time, so there are no locks.
      return table([], ["storage group", TEXT], ["lock holder", TEXT]);
    case "nodes":
    case "details": {
      const { name, release } = session.dialect;
      const versionOf = ({ status }: Member) => status?.version;
      return table(
        await membersOf(cluster),
        NODE_ID,
        ...[NODE_TYPE, STATUS, HOST, PORT, ...(what === "details" ? PORTS : [])],
        ["Version", TEXT, (member) => member.status && (name === "ringtide" ? versionOf(member) : release)],
        ["BuildInfo", TEXT, (member) => member.status && `Ringtide ${versionOf(member)}`],
      );
    }
    case "meta group": {
      const role: Column<Member> = ["Role", TEXT, ({ status }) => roleOf(replicaIn(status, META_GROUP)?.role)];
      return table(await membersOf(cluster), NODE_ID, STATUS, HOST, PORT, role);
    }
    case "closes":
      return showCloses(await membersOf(cluster));
    case "compactions":
      return showCompactions(await membersOf(cluster));
  }
}

function showVariables({ cluster: { record, metaState }, defaultConsistency }: Shower): ResultSet {
  const { replicas } = metaState.plan;
  const variables = Object.entries({
    ClusterName: record.clusterName,
    DataReplicationFactor: replicas,
    SchemaReplicationFactor: replicas,
    DataRegionConsensusProtocolClass: "Raft",
    SchemaRegionConsensusProtocolClass: "Raft",
    ConfigNodeConsensusProtocolClass: "Raft",
    ReadConsistencyLevel: defaultConsistency(),
    SeriesSlotNum: record.slotStrategy.slotCount,
    SeriesSlotExecutorClass: record.slotStrategy.name,
    TimestampPrecision: record.precision,
  });
  return table(variables, ["Variable", TEXT, ([name]) => name], ["Value", TEXT, ([, value]) => String(value)]);
}

/** A replica starts a flush immediately, so none is ever waiting. */
function showCloses(members: readonly Member[]): ResultSet {
  const working = String(members.flatMap(({ status }) => status?.replicas ?? []).filter((one) => one.isClosing).length);
  return showRows(
    ["item", TEXT, ["total number of flush tasks", "number of working flush tasks", "number of waiting flush tasks"]],
    ["value", TEXT, [working, working, "0"]],
  );
}

function showCompactions(members: readonly Member[]): ResultSet {
  const busy = members.flatMap(({ id, status }) =>
    (status?.replicas ?? []).flatMap(({ name, compactions }) => (compactions ? [{ id, name, compactions }] : [])),
  );
  return table(
    busy,
    ["storage group", TEXT],
    ["task name", TEXT, ({ id, name }) => `${name} at node ${id}`],
    ["created time", TEXT],
    ["progress", TEXT, ({ compactions }) => `${compactions} to do`],
    ["cancelled", BOOLEAN, () => false],
    ["done", BOOLEAN, () => false],
  );
}

/** Lists the replicas of the data groups. Each holds series and rows of all storage groups. */
export async function showRegions(asked: Asked<"showRegions">, cluster: ClusterApi): Promise<ResultSet> {
  const { isSchema, paths, nodes } = asked;
  const members = (await membersOf(cluster)).filter(({ id }) => nodes.length === 0 || nodes.includes(id));
  if (paths.length > 0) await cluster.coordinator.catchUpMetaForWrite();
  const { table: partitions, storageGroups } = cluster.metaState;
  const patterns = paths.map(({ text }) => new PathPattern(text));
  const isMeant = (name: string) => patterns.some((pattern) => pattern.matchesPrefixOf(splitPath(name)));
  const groups = paths.length === 0 || storageGroups.some(isMeant) ? partitions.groups : [];
  const replicas = groups.flatMap(({ group, members: holders }) =>
    members
      .filter(({ id }) => holders.includes(id))
      .map((member) => ({ ...member, group, replica: replicaIn(member.status, group) })),
  );
  return table(
    replicas,
    ["RegionId", INT32, ({ group }) => group],
    ["Type", TEXT, () => (isSchema ? "SchemaRegion" : "DataRegion")],
    ["Status", TEXT, ({ state, replica }) => (replica?.serves === true ? state : "Unknown")],
    ["Database", TEXT],
    ["SeriesSlotNum", INT32, ({ group }) => partitions.slotsOf(group)],
    ["TimeSlotNum", INT64],
    ["DataNodeId", INT32, ({ id }) => id],
    RPC_HOST,
    RPC_PORT,
    HOST,
    ["Role", TEXT, ({ replica }) => roleOf(replica?.role)],
    ["CreateTime", TEXT],
    [
      "TsFileSize",
      TEXT,
      ({ replica }) => (replica?.fileBytes === undefined ? undefined : bytesText(replica.fileBytes)),
    ],
  );
}

export async function showSession(
  { what }: Asked<"showSession">,
  { cluster, session, now }: { readonly cluster: ClusterApi; readonly session: Session; readonly now: bigint },
): Promise<ResultSet> {
  switch (what) {
    case "time":
      return showRows(["CurrentTimestamp", INT64, [now]]);
    case "model":
      return showRows(["CurrentSqlDialect", TEXT, ["TREE"]]);
    case "user":
      return showRows(["CurrentUser", TEXT, [session.principal.name]]);
    case "addresses": {
      const members = await membersOf(cluster);
      const open = members.filter((member) => rpcOf(member) !== undefined && member.state !== "Removing");
      return table(open, RPC_HOST, RPC_PORT);
    }
  }
}

async function namesIn(list: ResultSet): Promise<readonly string[]> {
  const names: string[] = [];
  for await (const batch of list.batches) for (const name of valuesIn(columnAt(batch, 0))) names.push(String(name));
  return names;
}

/** Adds TTL and EXPIRE_SERIES to a list of storage groups, as ALTER DATABASE accepts them. */
export async function withExpiry(list: ResultSet, { metaState }: ClusterApi): Promise<ResultSet> {
  const ttlMsOf = ttlFinder(metaState.ttls);
  const rows = table(
    await namesIn(list),
    ["Database", TEXT, (name) => name],
    ["TTL", TEXT, (name) => ttlText(ttlMsOf(`${name}.*`) ?? FOREVER_MS)],
    ["EXPIRE_SERIES", DataType.BOOLEAN, (name) => metaState.expiresSeries(name)],
  );
  return { ...rows, notes: list.notes ?? [] };
}

/** Adds their settings to a list of storage groups. Unset ones show the cluster's value. */
export async function withSettings(list: ResultSet, cluster: ClusterApi, hasDetails: boolean): Promise<ResultSet> {
  const names = await namesIn(list);
  const { metaState } = cluster;
  const setting = (key: string, otherwise?: number) => (name: string) => metaState.settingsOf(name)[key] ?? otherwise;
  const groups = metaState.table.groups.length;
  const details = ["Schema", "Data"].flatMap((type): Column<string>[] => [
    [`${type}RegionGroupNum`, INT32, () => groups],
    [`Min${type}RegionGroupNum`, INT32, setting(`${type.toUpperCase()}_REGION_GROUP_NUM`, groups)],
    [`Max${type}RegionGroupNum`, INT32, setting(`${type.toUpperCase()}_REGION_GROUP_NUM`, groups)],
  ]);
  const intervalOf = (name: string) => {
    const interval = setting("TIME_PARTITION_INTERVAL")(name);
    return interval === undefined ? undefined : BigInt(interval);
  };
  const rows = table(
    names,
    ["Database", TEXT, (name) => name],
    ["SchemaReplicationFactor", INT32, setting("SCHEMA_REPLICATION_FACTOR", metaState.plan.replicas)],
    ["DataReplicationFactor", INT32, setting("DATA_REPLICATION_FACTOR", metaState.plan.replicas)],
    ["TimePartitionOrigin", INT64, () => 0n],
    ["TimePartitionInterval", INT64, intervalOf],
    ...(hasDetails ? details : []),
  );
  return { ...rows, notes: list.notes ?? [] };
}
