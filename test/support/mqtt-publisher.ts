import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { Address } from "@ringtide/common";
import mqtt, { type Packet } from "mqtt-packet";

export interface PublisherOptions {
  readonly clientId: string;
  /** 4 is MQTT 3.1.1. */
  readonly protocolVersion: 4 | 5;
  /** Connects with TLS, and trusts the default certificate authorities of this process. */
  readonly usesTls?: boolean;
  readonly login?: { readonly username: string; readonly password: Buffer };
  /** Called for each PUBACK. A reason code of 0x80 or more rejects the message. */
  readonly acknowledged: (messageId: number, reasonCode: number) => void;
  /** Called when the connection has ended, for any reason. */
  readonly closed?: () => void;
}

/** One connection to a real node that publishes with QoS 1. */
export class Publisher {
  /** True if the node accepts the connection, and false if it closes first. */
  readonly accepted: Promise<boolean>;
  isClosed = false;
  readonly #socket: Socket;
  readonly #version: { readonly protocolVersion: 4 | 5 };

  constructor(address: Address, { clientId, protocolVersion, usesTls, login, acknowledged, closed }: PublisherOptions) {
    this.#version = { protocolVersion };
    const socket: Socket = usesTls ? connectTls(address) : connect(address);
    socket.setNoDelay();
    this.#socket = socket;
    const parser = mqtt.parser(this.#version);
    socket.on("data", (piece: Buffer) => parser.parse(piece));
    // A network error is one way for the connection to end. "close" follows it.
    socket.on("error", () => socket.destroy());
    this.accepted = new Promise((resolve) => {
      socket.on("close", () => {
        this.isClosed = true;
        closed?.();
        resolve(false);
      });
      parser.on("packet", (packet) => {
        if (packet.cmd === "connack") resolve((packet.reasonCode ?? packet.returnCode) === 0);
        if (packet.cmd === "puback") acknowledged(packet.messageId ?? 0, packet.reasonCode ?? 0);
      });
    });
    this.#send({ cmd: "connect", clientId, clean: false, keepalive: 0, protocolVersion, ...login });
  }

  publish(topic: string, payload: string | Buffer, messageId: number, dup = false): void {
    this.#send({ cmd: "publish", topic, payload, qos: 1, messageId, dup, retain: false });
  }

  close(): void {
    this.#socket.destroy();
  }

  #send(packet: Packet): void {
    this.#socket.write(mqtt.generate(packet, this.#version));
  }
}

/** Publishes one message with MQTT 5, and returns the reason code of its acknowledgement. */
export async function publishAs(
  address: Address,
  user: string,
  password: string,
  payload: string | Buffer,
  topic = "t",
): Promise<number> {
  const { promise: reasonCode, resolve } = Promise.withResolvers<number>();
  const publisher = new Publisher(address, {
    clientId: user,
    protocolVersion: 5,
    login: { username: user, password: Buffer.from(password) },
    acknowledged: (_, code) => resolve(code),
  });
  try {
    if (!(await publisher.accepted)) throw new Error(`${user} cannot log in`);
    publisher.publish(topic, payload, 1);
    return await reasonCode;
  } finally {
    publisher.close();
  }
}
