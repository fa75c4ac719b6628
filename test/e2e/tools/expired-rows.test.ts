import { cpSync, readdirSync, rmSync } from "node:fs";
import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, type Session } from "@ringtide/client";
import { FIXTURES } from "@ringtide/iotdb-files/test/expected";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { succeeded } from "../../support/backups.ts";
import { rpcAddresses } from "../../support/cluster.ts";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { runScript, temporaryDirectory } from "../../support/scripts.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

/* Tests that every program that writes rows reports how many of them were already expired under a TTL. */

const cwd = temporaryDirectory();
let state: LocalClusterState;
let session: Session;
let node: string;
let flags: readonly string[];

beforeAll(async () => {
  state = await sharedCluster({ nodes: 1 });
  node = rpcAddresses(state)[0] ?? "";
  const { host, port } = addressOf(node);
  flags = ["-h", host, "-p", String(port)];
  session = await connect({ addresses: [node] });
  await session.execute("SET TTL TO root.** 86400000");
});
afterAll(async () => {
  await session.close();
  rmSync(cwd, { recursive: true });
});

it("the shell", async () => {
  const insert = "INSERT INTO root.shell.d(time, s) VALUES (1, 1), (2, 2), (now(), 3)";
  const { code, err } = await runScript("start-cli.sh", [...flags, "-e", insert, "-e", "SET TTL TO root.shell 7d"]);
  expect(err).toMatch(/^note: 2 rows were already expired.*\nnote: rows of root.shell expire after 7d: those before/s);
  expect(code).toBe(0);
});

it.each(["V_0_12", "V_0_13", "V_1_0"])("IoTDB clients of %s, in the message of the status", async (version) => {
  const client = await IotdbClient.connect(node, version);
  onTestFinished(() => client.close());
  const device = `root.iotdb.${version}`;
  const says = (rows: number) => ({ message: expect.stringMatching(`${rows} rows? w\\w+ already expired.*${device}`) });
  const insert = (time: number, value = "1") => `INSERT INTO ${device}(time, s, n) VALUES (${time}, ${value}, 1)`;
  expect((await client.execute(insert(1))).status).toMatchObject({ code: 200, ...says(1) });
  expect((await client.execute(insert(Date.now()))).status).toMatchObject({ code: 200, message: "" });
  expect((await client.execute(insert(1, "'text'"))).status).toMatchObject(says(1));
  const statements = [insert(1), "FLUSH", insert(2), insert(Date.now())];
  expect(await client.call("executeBatchStatement", { request: { statements } })).toMatchObject({
    code: 200,
    ...says(2),
  });
  const times = [1n, 2n, 3n, BigInt(Date.now())];
  const rows = { devices: times.map(() => device), measurements: times.map(() => ["i"]), times };
  const values = times.map(() => Buffer.from("0100000007", "hex"));
  expect(await client.call("insertRecords", { request: { ...rows, values } })).toMatchObject({ code: 200, ...says(3) });
  const texts = { ...rows, values: times.map(() => ["7"]) };
  expect(await client.call("insertStringRecords", { request: texts })).toMatchObject({ code: 200, ...says(3) });
});

it("IoTDB clients from 1.0 on learn that a TTL without .** is for one device", async () => {
  await session.execute("INSERT INTO root.later.hall.d(s) VALUES (1)");
  const client = await IotdbClient.connect(node, "V_1_0");
  onTestFinished(() => client.close());
  expect((await client.execute("SET TTL TO root.later.hall 1000")).status).toMatchObject({
    code: 200,
    message: expect.stringContaining(
      "root.later.hall is not a device. For the devices below it, write root.later.hall.**",
    ),
  });
});

it("load-tsfile.sh, which does not delete a file with such rows", async () => {
  cpSync(`${FIXTURES}/writers/0.12.6-pages.tsfile`, `${cwd}/in/1-1-0.tsfile`);
  const load = (...words: string[]) => runScript("load-tsfile.sh", [...flags, "in", ...words], { cwd });
  expect(await load()).toMatchObject({ code: 0, err: expect.stringMatching(/^[\d,]+ rows were already expired/m) });
  expect(await load("-os", "delete")).toMatchObject({ code: 1, err: expect.stringContaining("not deleted: ") });
  expect(readdirSync(`${cwd}/in`)).toEqual(["1-1-0.tsfile"]);
});

it("restore.sh --into", async () => {
  await session.execute("CREATE DATABASE root.kept WITH TTL=9223372036854775807");
  await session.execute("INSERT INTO root.kept.d(time, s) VALUES (1, 1), (2, 2), (now(), 3)");
  await succeeded(runScript("backup.sh", ["--to", `${cwd}/backups`, "-h", node]));
  const words = ["--from", `${cwd}/backups`, "--into", node, "-sg", "root.kept", "--as", "root.again"];
  expect((await succeeded(runScript("restore.sh", words))).err).toMatch(/^2 rows were already expired/m);
});
