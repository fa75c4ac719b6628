import { once } from "node:events";
import { connect } from "node:net";
import type { Address } from "@ringtide/common";
import mqtt, { type Packet } from "mqtt-packet";

/** Publishes one message with MQTT 5, and returns the reason code of its acknowledgement. */
export async function publishAs(
  address: Address,
  username: string,
  password: string,
  payload: string,
): Promise<number> {
  const options = { protocolVersion: 5 } as const;
  const socket = connect(address);
  const parser = mqtt.parser(options);
  socket.on("data", (piece: Buffer) => parser.parse(piece));
  socket.on("error", (error) => parser.emit("error", error));
  const ask = async (packet: Packet): Promise<number> => {
    socket.write(mqtt.generate(packet, options));
    const [{ reasonCode }] = await once(parser, "packet");
    return reasonCode;
  };
  try {
    const refusal = await ask({ cmd: "connect", clientId: "", username, password: Buffer.from(password), ...options });
    if (refusal !== 0) throw new Error(`${username} cannot log in: reason code ${refusal}`);
    return await ask({ cmd: "publish", topic: "t", payload, qos: 1, messageId: 1, dup: false, retain: false });
  } finally {
    socket.destroy();
  }
}
