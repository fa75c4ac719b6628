import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { nullLogger } from "@ringtide/common";
import { eventually, freePort, letTimePass } from "@ringtide/testkit/testing";
import { Frames } from "@ringtide/thrift";
import { expect, it } from "vitest";
import { unformedNode } from "../../../test/support/endpoints.ts";
import { iotdbEndpoint } from "../src/index.ts";

it("large answers leave nothing behind on their connection", async () => {
  const warnings: Error[] = [];
  // Other test files of this process may cause warnings of other kinds.
  const note = (warning: Error) => warning.name === "MaxListenersExceededWarning" && warnings.push(warning);
  process.on("warning", note);
  const port = await freePort();
  const endpoint = await iotdbEndpoint.open(unformedNode("iotdb", { port, maxConnections: 1 }));
  const socket = connect(port, "127.0.0.1");
  await once(socket, "connect");
  const frames = new Frames(1_000_000);
  // The response to an unknown method contains its name twice.
  const name = Buffer.from("x".repeat(65_000));
  const call = Buffer.concat([Buffer.alloc(12), name, Buffer.alloc(5)]);
  call.writeUInt32BE(call.length - 4, 0);
  call.writeUInt32BE(0x80010001, 4);
  call.writeUInt32BE(name.length, 8);
  let answers = 0;
  socket.on("data", (piece) => {
    frames.add(piece);
    while (frames.next() !== undefined) answers++;
  });
  // Without a reader, the responses fill the socket buffers, and the listener has to wait.
  for (let round = 1; round <= 12; round++) {
    socket.pause();
    for (let i = 0; i < 100; i++) socket.write(call);
    await letTimePass(50);
    socket.resume();
    await eventually("all calls are answered", () => answers >= 100 * round);
  }
  socket.destroy();
  await endpoint.close(0);
  process.off("warning", note);
  expect(warnings).toEqual([]);
});

it("a port that is in use disables the listener, but does not stop the node", async () => {
  const other = createServer().listen(await freePort(), "127.0.0.1");
  await new Promise((resolve) => other.once("listening", resolve));
  const { port } = other.address() as AddressInfo;
  const warnings: unknown[] = [];
  const logger = {
    ...nullLogger,
    warn: (message: string, fields?: object) => void warnings.push({ message, ...fields }),
  };
  const node = unformedNode("iotdb", { port, logger });
  const endpoint = await iotdbEndpoint.open(node);
  expect(endpoint.port).toBe(undefined);
  expect(warnings).toEqual([expect.objectContaining({ message: expect.stringContaining("rpc_port"), port })]);
  await endpoint.close(0);
  await new Promise((resolve) => other.close(resolve));
  const second = await iotdbEndpoint.open(node);
  expect(second.port).toBe(port);
  await second.close(0);
});
