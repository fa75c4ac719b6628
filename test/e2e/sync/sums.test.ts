import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { crc32c, utf8Bytes } from "@ringtide/common";
import { CLIENT_SERVICE } from "@ringtide/proto";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { sumsOf, syncConnection } from "../../support/sync-client.ts";

const DAY_MS = 86_400_000;

let state: LocalClusterState;
let session: Session;
beforeAll(async () => {
  state = await startTestCluster({ nodes: 1 });
  session = await connect({ addresses: [state.nodes[0]?.rpc ?? ""] });
});
afterAll(async () => {
  await session?.close();
  await endTestCluster(state);
});

function as(user: string, password: string) {
  const connection = syncConnection(addressOf(state.nodes[0]?.sync ?? ""), user, password);
  onTestFinished(() => connection.close());
  return connection;
}

function tableOf(sums: Awaited<ReturnType<typeof sumsOf>>) {
  return sums.map(({ series, day, count, first, last, sum }) => [series, day, count, first, last, sum]);
}

it("returns count, first, last and sum per series and day, however far apart the days are", async () => {
  const text = "long ".repeat(50);
  const told = `250 bytes, CRC-32C ${crc32c(utf8Bytes(text)).toString(16)}`;
  const rows = [
    [-1, "i, f", "1, 0.5"],
    [0, "i", "2"],
    [DAY_MS - 1, "i, t, b", "4, 'x', true"],
    [5000 * DAY_MS, "i, t", `8, '${text}'`],
  ];
  for (const [name, type] of Object.entries({ i: "INT64", f: "FLOAT", t: "TEXT", b: "BOOLEAN" }))
    await session.execute(`CREATE TIMESERIES root.f7.a.${name} WITH DATATYPE=${type}`);
  for (const [time, names, values] of rows)
    await session.execute(`INSERT INTO root.f7.a(time, ${names}) VALUES (${time}, ${values})`);
  await session.execute("INSERT INTO root.f7.b(time, s) VALUES (1, 3)");
  const sums = tableOf(await sumsOf(as("root", "root"), { targetPath: "root.f7", path: "root.f7" }));
  expect(sums.sort()).toEqual(
    [
      ["root.f7.a.b", 0, 1, "true", "true", ""],
      ["root.f7.a.f", -1, 1, "0.5", "0.5", "0.5"],
      ["root.f7.a.i", -1, 1, "1", "1", "1"],
      ["root.f7.a.i", 0, 2, "2", "4", "6"],
      ["root.f7.a.i", 5000, 1, "8", "8", "8"],
      ["root.f7.a.t", 0, 1, "x", "x", ""],
      ["root.f7.a.t", 5000, 1, told, told, ""],
      ["root.f7.b.s", 0, 1, "3", "3", "3"],
    ].sort(),
  );
  expect(tableOf(await sumsOf(as("root", "root"), { targetPath: "root", path: "root.*.b" }))).toHaveLength(1);
  // The sync client gets the source's sums from its own node's client port.
  const own = syncConnection(addressOf(state.nodes[0]?.rpc ?? ""), "root", "root", CLIENT_SERVICE);
  onTestFinished(() => own.close());
  expect(tableOf(await sumsOf(own, { targetPath: "root", path: "root.f7" })).sort()).toEqual(sums);
});

it("requires the privilege to read, and reads only below the target path", async () => {
  await session.execute("CREATE USER edge 'edge-7'");
  const [source, wanted] = [as("edge", "edge-7"), { targetPath: "root.f7", path: "root.f7.b" }];
  await expect(sumsOf(source, wanted)).rejects.toMatchObject({ code: "NO_PERMISSION" });
  await session.execute("GRANT USER edge PRIVILEGES READ_TIMESERIES ON root.f7");
  expect(await sumsOf(source, wanted)).toHaveLength(1);
  for (const path of ["root.f8", "root.*", "f7"])
    await expect(sumsOf(source, { ...wanted, path })).rejects.toMatchObject({ code: "PATH_INVALID" });
});

it("reads devices of many series", async () => {
  const names = Array.from({ length: 600 }, (_, i) => `s${i}`);
  await session.execute(`INSERT INTO root.wide.d(time, ${names.join()}) VALUES (1, ${names.map((_, i) => i).join()})`);
  const wanted = { targetPath: "root", path: "root.wide" };
  const sums = await sumsOf(as("root", "root"), wanted);
  expect(sums.map(({ series, sum }) => `${series} ${sum}`).sort()).toEqual(
    names.map((name, i) => `root.wide.d.${name} ${i}`).sort(),
  );
});
