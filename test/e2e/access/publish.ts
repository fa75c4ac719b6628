import { connect } from "node:net";
import type { Address } from "@ringtide/common";

const CONNECT = 0x10;
const PUBLISH_QOS_1 = 0x32;
/** Version 5; a user, a password and a clean start; no keep-alive; no properties. */
const CONNECT_OPTIONS = [5, 0xc2, 0, 0, 0];

const sized = (text: string): number[] => [0, Buffer.byteLength(text), ...Buffer.from(text)];

/** Publishes one short message with MQTT 5, and returns the reason code of its acknowledgement. */
export async function publishAs(address: Address, user: string, password: string, payload: string): Promise<number> {
  const socket = connect(address);
  const pieces: AsyncIterator<Buffer> = socket[Symbol.asyncIterator]();
  /** Returns the response without its fixed header. */
  const ask = async (type: number, body: readonly number[]): Promise<Buffer> => {
    if (body.length > 127) throw new Error("the packet's length must fit in one byte");
    socket.write(Uint8Array.of(type, body.length, ...body));
    for (let bytes = Buffer.alloc(0); ; ) {
      const piece = await pieces.next();
      if (piece.done === true) throw new Error(`the connection of ${user} was closed`);
      bytes = Buffer.concat([bytes, piece.value]);
      const [, low = 0, high = 0] = bytes;
      const [start, length] = low < 128 ? [2, low] : [3, low - 128 + 128 * high];
      if (bytes.length >= start + length) return bytes.subarray(start);
    }
  };
  try {
    const login = [...sized("MQTT"), ...CONNECT_OPTIONS, ...sized(""), ...sized(user), ...sized(password)];
    const [, refusal] = await ask(CONNECT, login);
    if (refusal !== 0) throw new Error(`${user} cannot log in: reason code ${refusal}`);
    // The topic is followed by the packet id 1, and no properties.
    const [, , reason = 0] = await ask(PUBLISH_QOS_1, [...sized("t"), 0, 1, 0, ...Buffer.from(payload)]);
    return reason;
  } finally {
    socket.destroy();
  }
}
