import { readFileSync } from "node:fs";
import { Client, compressionAlgorithms, credentials, type ServiceError } from "@grpc/grpc-js";
import { connect } from "@ringtide/client";
import { CLIENT_SERVICE, ExecuteRequest, encodeMessage, OpenSessionRequest } from "@ringtide/proto";
import { expect, it, onTestFinished } from "vitest";
import { caughtUp, endTestCluster, NO_TIMEOUTS, rpcAddresses, startTestCluster } from "../../support/cluster.ts";

const SESSION = 77;
const ROWS = 40;
const TEXT_BYTES = 50_000;

const bytesOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes);
const textOf = (row: number): string => "".padEnd(TEXT_BYTES, `row ${row}; `);

/** The bytes that a process has read, from sockets and files. */
function bytesReadBy(pid: number): number {
  return Number(/^rchar: (\d+)$/m.exec(readFileSync(`/proc/${pid}/io`, "utf8"))?.[1]);
}

it("rows from a stock client with gzip reach the other node compressed, with rpc_compression_enable", async () => {
  const state = await startTestCluster({ nodes: 2, flags: { rpc_compression_enable: "true" } });
  onTestFinished(() => endTestCluster(state));
  const addresses = rpcAddresses(state);
  const options = { "grpc.default_compression_algorithm": compressionAlgorithms.gzip, "grpc.enable_http_proxy": 0 };
  const stock = new Client(addresses[0] ?? "", credentials.createInsecure(), options);
  onTestFinished(() => stock.close());
  const open = encodeMessage(OpenSessionRequest, { session: SESSION, protocolMin: 1, protocolMax: 1 });
  await new Promise((resolve, reject) => {
    const done = (error: ServiceError | null, answer?: Buffer) => (answer ? resolve(answer) : reject(error));
    stock.makeUnaryRequest(`/${CLIENT_SERVICE}/OpenSession`, bytesOf, bytesOf, open, done);
  });
  const insert = async (row: number): Promise<void> => {
    const sql = `INSERT INTO root.a.d(time, s) VALUES (${row}, '${textOf(row)}')`;
    const request = encodeMessage(ExecuteRequest, { session: SESSION, sequence: row + 1, statementId: row + 1, sql });
    await stock.makeServerStreamRequest(`/${CLIENT_SERVICE}/Execute`, bytesOf, bytesOf, request).toArray();
  };
  await insert(0);
  await caughtUp(addresses);
  const before = state.nodes.map(({ pid }) => bytesReadBy(pid));
  for (let row = 1; row < ROWS; row++) await insert(row);
  await caughtUp(addresses);
  for (const [i, { pid }] of state.nodes.entries())
    expect(bytesReadBy(pid) - (before[i] ?? 0)).toBeLessThan((ROWS * TEXT_BYTES) / 2);

  const session = await connect({ addresses: addresses.slice(1), ...NO_TIMEOUTS });
  onTestFinished(() => session.close());
  const rows = await (await session.execute("SELECT s FROM root.a.d")).toArray();
  expect(rows.map(({ values }, row) => values[0] === textOf(row))).toEqual(Array(ROWS).fill(true));
});
