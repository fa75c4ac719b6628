import { addressOf, type LocalClusterState } from "@ringtide/cli";
import { connect, rawTabletFromArrays, type Session } from "@ringtide/client";
import { CLIENT_SERVICE, encodeMessage, InsertRequest, InsertRequests } from "@ringtide/proto";
import { afterAll, beforeAll, expect, it } from "vitest";
import { dial, exchange, RawClient, withConnection } from "../../support/bad-input/raw-client.ts";
import { rpcAddresses } from "../../support/cluster.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

let cluster: LocalClusterState;
let session: Session;

beforeAll(async () => {
  cluster = await sharedCluster({ nodes: 1 });
  session = await connect({ addresses: rpcAddresses(cluster) });
});
afterAll(() => session.close());

const rows = (length: number) => ({
  device: "root.texts.d",
  times: [length],
  columns: [{ name: "s", type: "TEXT", values: ["x".repeat(length)] }] as const,
});

it("a text of any size is stored, or rejected with its size, the limit and its series or position", async () => {
  const limit = Math.floor(session.cluster.maxWriteBytes / 3);
  const tooLong = /^root\.texts\.d\.s: a text of 6000000 bytes is too long; the limit is 5592405 /;
  expect(limit).toBe(5_592_405);
  await expect(session.insert(rows(6_000_000))).rejects.toThrow(tooLong);
  await expect(session.insert(rawTabletFromArrays(rows(6_000_000)))).rejects.toThrow(tooLong);
  await expect(
    session.execute(`INSERT INTO root.texts.d(time, s) VALUES (1, '${"x".repeat(6_000_000)}')`),
  ).rejects.toThrow(/the limit is 1048576; the string that begins here has 6000000/);
  expect(await session.insert(rows(limit - 1000))).toEqual({ affected: 1 });
  const [row, ...rest] = await (await session.execute("SELECT s FROM root.texts.d")).toArray();
  expect([String(row?.values[0]).length, rest.length]).toEqual([limit - 1000, 0]);
});

it("an insert that is empty, or has only unknown fields, is rejected", async () => {
  const address = addressOf(cluster.nodes[0]?.rpc ?? "");
  const client = await RawClient.open(address);
  await expect(client.insert([])).rejects.toMatchObject({ code: "TABLET_SHAPE" });
  client.close();
  const unknownField = Uint8Array.of(0x7a, 1, 0); // field number 15 with one byte
  const request = encodeMessage(InsertRequest, { session: client.session, sequence: 2 });
  for (const message of [encodeMessage(InsertRequests, {}), unknownField, request])
    await expect(
      withConnection(dial(address, CLIENT_SERVICE), (connection) => exchange(connection, "Insert", message)),
    ).rejects.toMatchObject({ code: "FRAME_MALFORMED" });
});
