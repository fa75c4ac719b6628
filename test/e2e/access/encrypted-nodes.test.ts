/* Records all bytes between two nodes. Each listens on one loopback address, and is known by another, where a relay listens. */

import { once } from "node:events";
import { connect as connectTcp, createServer, type Socket } from "node:net";
import { connect } from "@ringtide/client";
import { peerKeyOf } from "@ringtide/cluster";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { nodesOn } from "../../support/nodes.ts";

const SECRET = "the-secret-that-no-recording-may-contain";
const TEXT = "a text that only the nodes may read";
const DEVICE = "confidential_device";
const RELAY_HOST = "127.0.0.2";
const NODE_HOST = "127.0.0.1";
const PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const FRAME_HEAD_BYTES = 9;
const HEADERS_FRAME = 1;

/** Passes connections on to the same ports of the nodes, and records each direction of each. */
class Relay {
  readonly #recordings: Buffer[][] = [];

  async open(port: number): Promise<void> {
    const server = createServer({ noDelay: true }, (near) => {
      const far = connectTcp({ host: NODE_HOST, port, noDelay: true });
      this.#pass(near, far);
      this.#pass(far, near);
    });
    onTestFinished(() => void server.close());
    await once(server.listen(port, RELAY_HOST), "listening");
  }

  #pass(from: Socket, to: Socket): void {
    const pieces: Buffer[] = [];
    this.#recordings.push(pieces);
    from.on("data", (piece: Buffer) => pieces.push(piece));
    // A seed that has not started yet refuses the connection.
    from.on("error", () => to.destroy());
    from.pipe(to);
  }

  contains(value: string | Uint8Array): boolean {
    return this.#recordings.some((pieces) => Buffer.concat(pieces).includes(Buffer.from(value)));
  }

  /** After a failed handshake, a node reads its peer's HTTP/2 settings in plaintext, but it must make no call. */
  get hasPlainHeaders(): boolean {
    return this.#recordings.some((pieces) => {
      const bytes = Buffer.concat(pieces);
      if (bytes.indexOf(PREFACE) !== 0) return false;
      for (
        let at = PREFACE.length;
        at + FRAME_HEAD_BYTES <= bytes.length;
        at += FRAME_HEAD_BYTES + bytes.readUIntBE(at, 3)
      )
        if (bytes[at + 3] === HEADERS_FRAME) return true;
      return false;
    });
  }

  get bytes(): number {
    return this.#recordings.flat().reduce((sum, piece) => sum + piece.length, 0);
  }
}

// Other systems have only one loopback address.
it.runIf(process.platform === "linux")("sends neither the secret nor a written text between nodes", async () => {
  const { nodes } = await nodesOn([RELAY_HOST, RELAY_HOST]);
  const betweenNodes = new Relay();
  const fromClients = new Relay();
  for (const { spec } of nodes) {
    const { meta, data, rpc } = spec.ports;
    for (const port of [meta, meta + 1, data, data + 1]) await betweenNodes.open(port);
    await fromClients.open(rpc);
  }
  for (const node of nodes) node.startWith({ settings: { bind_address: NODE_HOST, internal_secret: SECRET } });
  for (const node of nodes) await node.prints("ready: clients on");

  const bytesBefore = betweenNodes.bytes;
  const writer = await connect({ addresses: [nodes[0].rpc] });
  onTestFinished(() => writer.close());
  await writer.execute(`INSERT INTO root.plant.${DEVICE}(time, note) VALUES (1, '${TEXT}')`);
  // This statement only puts the secret where the recording must find it.
  await (await writer.execute(`SELECT note FROM root.plant.${DEVICE} WHERE note = '${SECRET}'`)).toArray();
  for (const { rpc } of nodes) {
    const reader = await connect({ addresses: [rpc] });
    onTestFinished(() => reader.close());
    await eventually(`${rpc} has the row`, async () => {
      const result = await reader.execute(`SELECT note FROM root.plant.${DEVICE}`, { consistency: "weak" });
      return (await result.toArray()).some((row) => row.values.includes(TEXT));
    });
  }

  // Both nodes had to store the row before it was acknowledged.
  expect(betweenNodes.bytes).toBeGreaterThan(bytesBefore);
  for (const value of [SECRET, TEXT, DEVICE]) {
    expect(fromClients.contains(value), `'${value}' on the client port`).toBe(true);
    expect(betweenNodes.contains(value), `'${value}' between the nodes`).toBe(false);
  }
  expect(betweenNodes.contains(peerKeyOf(SECRET).bytes)).toBe(false);
  // HTTP/2 compresses headers, which could hide a secret in them from the search.
  expect(fromClients.hasPlainHeaders).toBe(true);
  expect(betweenNodes.hasPlainHeaders).toBe(false);
});
