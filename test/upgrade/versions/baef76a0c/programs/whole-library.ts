// All of the client library that docs/client.md of this version describes, as a program uses it.
import {
  addressText,
  connect,
  type DisksReport,
  ErrorCode,
  fetchRing,
  fetchStatus,
  type Inserted,
  isRingtideError,
  type LeaderSitesReport,
  type MqttRulesReport,
  operate,
  type ProtocolsReport,
  parseAddress,
  type QueriesReport,
  type Result,
  type Row,
  rawTabletFromArrays,
  type Session,
  type SyncReport,
  sql,
  type Tablet,
  tabletFromArrays,
  type UsageReport,
} from "@ringtide/client";

const address = parseAddress(process.argv[2] ?? "");
const session: Session = await connect({
  addresses: [addressText(address), address],
  zone: "+08:00",
  clientName: "whole-library",
  openTimeoutMs: 30_000,
  requestTimeoutMs: 10_000,
  retryTimeoutMs: 30_000,
  user: "root",
  password: "root",
});
const { clusterName, clusterUuid, precision, maxWriteBytes, nodeId, serverVersion } = session.cluster;
console.log(clusterName, clusterUuid.length, precision, maxWriteBytes, typeof nodeId, typeof serverVersion);

const times = [3, 1, 2, 2];
const tablet: Tablet = tabletFromArrays({
  device: "root.library.all",
  times,
  columns: [
    { name: "b", type: "BOOLEAN", values: [true, false, null, true] },
    { name: "i", type: "INT32", values: [1, 2, 3, undefined] },
    { name: "l", type: "INT64", values: [1n, 2n ** 60n, null, -1n] },
    { name: "f", type: "FLOAT", values: [0.5, null, 1.5, 2.5] },
    { name: "d", type: "DOUBLE", values: [0.1, Number.NaN, Number.POSITIVE_INFINITY, -1e300] },
    { name: "t", type: "TEXT", values: ["", "é", "水", null] },
  ],
});
console.log(tablet.device, tablet.measurements, tablet.rows, tablet.sizeBytes > 0);
console.log(await session.insert(tablet));
const typed = {
  device: "root.library.typed",
  times: BigInt64Array.of(1n, 2n, 3n),
  columns: [
    { name: "b", type: "BOOLEAN" as const, values: Uint8Array.of(1, 0, 1) },
    { name: "i", type: "INT32" as const, values: Int32Array.of(1, 2, 3) },
    { name: "l", type: "INT64" as const, values: BigInt64Array.of(1n, 2n, 3n) },
    { name: "f", type: "FLOAT" as const, values: Float32Array.of(1.5, 2.5, 3.5) },
    { name: "d", type: "DOUBLE" as const, values: Float64Array.of(0.1, 0.2, 0.3) },
  ],
};
const other = { ...typed, device: "root.library.other", times: Float64Array.of(4, 5, 6) };
console.log(await session.insert([tabletFromArrays(typed), tabletFromArrays(other)]));
console.log(await session.insert(rawTabletFromArrays({ ...typed, device: "root.library.raw" })));
const tablets = [10, 20, 30].map((time) => tabletFromArrays({ ...typed, times: [time, time + 1, time + 2] }));
console.log(await Promise.all(tablets.map((one) => session.insert(one))));

const rowsOf = async (statement: string): Promise<Row[]> => (await session.execute(statement)).toArray();
for (const device of ["all", "typed", "other", "raw"])
  console.log(await rowsOf(`SELECT * FROM root.library.${device}`));
console.log(await rowsOf("SELECT d FROM root.library.typed ORDER BY TIME DESC LIMIT 2"));

const result: Result = await session.execute("SELECT i, t FROM root.library.all WHERE time >= 1", {
  timeoutMs: 30_000,
  consistency: "strong",
  signal: AbortSignal.timeout(60_000),
});
console.log(result.operation, result.columns, result.hasTime, result.descending);
for await (const batch of result.batches())
  console.log(batch.rows, batch.times?.base, batch.times?.offsets, batch.columns[0]?.values, batch.columns[0]?.present);
console.log(result.served);
const written = await session.execute("INSERT INTO root.library.sql(time, s) VALUES (2020-01-31 08:00, 1), (5, 2)");
console.log(written.operation, written.affected);
console.log(await rowsOf("SELECT s FROM root.library.sql"));

for await (const row of await session.execute("SELECT i FROM root.library.typed")) {
  console.log("only the first:", row.time);
  break;
}
const unread = await session.execute("SELECT i FROM root.library.typed");
await unread.cancel();
await unread.toArray().catch(() => undefined);

interface Problem {
  readonly code: string;
  readonly message: string;
  readonly details: Readonly<Record<string, unknown>>;
  readonly spec: { readonly retryable: boolean; readonly outcomeKnown: boolean };
}
const tell = ({ code, message, details, spec }: Problem) =>
  console.log(code, message.length > 0, details["line"], details["column"], spec.retryable, spec.outcomeKnown);
await session.execute("SELECT s1 form root.sg").catch(tell);
await session.execute("SELECT nothing( FROM root.sg").catch(tell);
await session.execute("CREATE TIMESERIES root.library.typed.d INT32").catch(tell);
const aborted = session.execute("SHOW DEVICES", { signal: AbortSignal.abort(new Error("changed my mind")) });
await aborted.catch((error: Error) => console.log(error.message));
try {
  tabletFromArrays({ ...typed, times: [1] });
} catch (error) {
  tell(error as Problem);
}

const writer = session.writer({
  types: { count: "INT32", "root.library.written.share": "FLOAT" },
  unit: "s",
  flushRows: 2,
  onFailure: ({ outcome, error, rows }) => console.log(outcome, error.code, rows),
});
await writer.write("root.library.written", 1_767_254_400, {
  count: 1,
  share: 0.5,
  on: true,
  text: "it's",
  long: 2n ** 60n,
});
await writer.write("root.library.written", new Date("2026-01-01T08:01:00Z"), { count: 2, share: null });
await writer.write("root.library.written", 1_767_254_460, { count: 1.5 });
await writer.flush();
console.log(writer.counts);
await writer.close();
const plain = { device: "root.library.plain", times: [new Date(0), 1000, 2000n] };
console.log(await session.insert({ ...plain, columns: [{ name: '"a b"', type: "TEXT", values: ["x", null, "?"] }] }));
console.log(await session.insert([]));
await session.insert({ ...plain, times: [Number.NaN], columns: [] }).catch(tell);

const from = new Date("2026-01-01T08:00:30Z");
const query = sql`SELECT count, share FROM ${sql.path("root.library.written")} WHERE time >= ${from}`;
for await (const { time, count, share } of (await session.execute(query)).objects({ dates: true }))
  console.log(time, count, share);
const named = await session.execute(sql`SELECT ${sql.identifier("a b")} FROM root.library.plain`);
const early = await session.execute("SELECT * FROM root.library.plain WHERE time < ?", {
  parameters: [sql.time(2, "s")],
});
console.log(await early.toArray());
console.log(await named.objects<{ time: number }>().toArray(), named.notes);
await session.execute("SELECT nothing( FROM root.sg").catch((error: unknown) => {
  console.log(
    isRingtideError(error),
    isRingtideError(error, ErrorCode.SQL_SYNTAX),
    isRingtideError(error, "NET_CLOSED"),
  );
});

const later = tabletFromArrays({
  device: "root.library.later",
  times: [1, 2],
  columns: [
    { name: "s", type: "STRING", values: ["水", null] },
    { name: "raw", type: "BLOB", values: [Uint8Array.of(0xca, 0xfe), new Uint8Array()] },
    { name: "day", type: "DATE", values: ["2026-12-31", 20_240_229] },
    { name: "due", type: "TIMESTAMP", values: [5n, new Date("2026-01-01T08:00:00Z")] },
  ],
});
console.log(await session.insert(later, { aligned: true }));
const single = [{ name: "s", type: "STRING" as const, values: ["a single row"] }];
console.log(await session.insert({ device: "root.library.later", times: [3], columns: single }));
const laterWriter = session.writer({
  types: { day: "DATE", due: "TIMESTAMP" },
  onFailure: ({ error }) => console.log(error.code),
});
await laterWriter.write("root.library.later", 4, { raw: Uint8Array.of(1), day: "1999-01-02", due: new Date(7) });
await laterWriter.close();
console.log(await rowsOf("SHOW DEVICES DETAILS root.library.later"));
const laterRows = await session.execute("SELECT s, raw, day, due FROM root.library.later");
console.log(laterRows.columns);
for await (const { time, values } of laterRows) console.log(time, ...values);
const byBlob = await session.execute(sql`SELECT due FROM root.library.later WHERE raw = ${Uint8Array.of(1)}`);
console.log(await byBlob.objects({ dates: true }).toArray());
for await (const batch of (await session.execute("SELECT day FROM root.library.later WHERE time <= 2")).batches())
  console.log(batch.columns[0]?.values);
await session.execute(sql`INSERT INTO root.library.names(time, ${sql.identifier('a"b\\c\nd')}) VALUES (1, 1)`);
// The second answer relies on the names that the library has kept from the first.
for (let asked = 0; asked < 2; asked++) console.log(await rowsOf("SELECT LAST * FROM root.library.names"));

for (const host of ["a", "b"])
  await session.execute(`INSERT INTO root.library.cpu.host:${host}(time, idle) VALUES (1, 0.5), (2, 2)`);
console.log(await rowsOf("SELECT idle FROM root.library.cpu.* ALIGN BY DEVICE"));
console.log(await rowsOf("SELECT median(idle) FROM root.library.cpu.* ALIGN BY TAGS(host)"));
await session.execute("INSERT INTO root.brief.d(time, s) VALUES (1, 1)");
await session.execute("SET TTL TO root.brief 7d");
const late: Inserted = await session.insert({ ...typed, device: "root.brief.typed" });
console.log(late.affected, (await session.execute("INSERT INTO root.brief.d(time, s) VALUES (2, 1)")).expired);

for await (const event of session.watch("SELECT LAST idle FROM root.library.cpu.*", { everyMs: 500 })) {
  console.log(event);
  if (event.kind !== "snapshot") break;
  await session.execute("INSERT INTO root.library.cpu.host:a(time, idle) VALUES (3, 4)");
}
// The program runs twice on one cluster, and the second run must see a change too.
await session.execute("DELETE FROM root.library.cpu.host:a.idle WHERE time = 3");
await operate(address, { do: "setMqttRule", topics: "library/+", settings: ["time=ts"] }, { timeoutMs: 60_000 });
console.log((await operate<MqttRulesReport>(address, { do: "mqttRules" })).rules);
console.log((await operate<LeaderSitesReport>(address, { do: "setLeaderSites", sites: [] })).sites);

for (const [device, value] of [1.5, 2.5, "n/a"].entries())
  await session.execute(
    sql`INSERT INTO root.library.unlike.${sql.identifier(`d${device}`)}(time, v) VALUES (1, ${value})`,
  );
const lossy = await session.execute("SELECT v FROM root.library.unlike.* ALIGN BY DEVICE");
console.log(await lossy.toArray(), lossy.losses.length);

const { storageGroups } = await operate<UsageReport>(address, { do: "usage" });
console.log(storageGroups.some(({ storageGroup, series }) => storageGroup === "root.library" && series > 0));
const { nodes } = await operate<DisksReport>(address, { do: "disks", node: 1 });
console.log(nodes.map(({ node, disks }) => [node, disks.length]));
console.log((await operate<QueriesReport>(address, { do: "queries" })).slowQueryMs);
console.log((await operate<ProtocolsReport>(address, { do: "protocols" })).protocols);
const { copies, sources } = await operate<SyncReport>(address, { do: "sync" });
console.log(copies, sources);
const status = await fetchStatus(address, { user: "root", password: "root" });
const ring = await fetchRing(address);
console.log(
  status.cluster.uuid === clusterUuid,
  status.nodes.map(({ alive }) => alive),
  status.groups.length,
);
console.log(
  ring.groups.map(({ members, slots }) => [members, slots]),
  ring.slotStrategy,
);
await session.close();
