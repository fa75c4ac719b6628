/** Decodes and encodes packets with mqtt-packet, and adds the checks of the specifications that it leaves out. */
import { type ErrorCode, isTransient, printable, RingtideError } from "@ringtide/common";
import mqtt, { type IConnectPacket, type Packet, type Parser } from "mqtt-packet";

// Otherwise the first packet allocates a buffer for each of 65,536 numbers.
mqtt.writeToStream.cacheNumbers = false;

/** The protocol level: 3 is MQTT 3.1, and 4 is MQTT 3.1.1. */
export type Version = 3 | 4 | 5;

/** Packet types, which are the high four bits of the first byte. */
export const CONNECT = 1;
export const PUBLISH = 3;

/** The reason codes of MQTT 5 that a node sends. */
export const REASON = {
  success: 0x00,
  noSubscribers: 0x10,
  noSubscription: 0x11,
  unspecified: 0x80,
  malformed: 0x81,
  protocolError: 0x82,
  notSupported: 0x83,
  versionUnsupported: 0x84,
  clientIdInvalid: 0x85,
  badCredentials: 0x86,
  notAuthorized: 0x87,
  unavailable: 0x88,
  busy: 0x89,
  shuttingDown: 0x8b,
  badAuthenticationMethod: 0x8c,
  keepAliveTimeout: 0x8d,
  takenOver: 0x8e,
  topicInvalid: 0x90,
  packetIdUnknown: 0x92,
  topicAliasInvalid: 0x94,
  packetTooLarge: 0x95,
  payloadInvalid: 0x99,
} as const;

export type Reason = keyof typeof REASON;

/** The return codes of CONNACK before MQTT 5. For other reasons, the connection closes without a response. */
const RETURN_CODES: Partial<Record<Reason, number>> = {
  success: 0,
  versionUnsupported: 1,
  clientIdInvalid: 2,
  unavailable: 3,
  badCredentials: 4,
  notAuthorized: 5,
};

export function returnCodeOf(reason: Reason): number | undefined {
  return RETURN_CODES[reason];
}

/** An error that ends a connection with a certain reason code. */
export class Violation extends RingtideError {
  readonly reason: Reason;

  constructor(reason: Reason, message: string, code: ErrorCode = "FRAME_MALFORMED") {
    super(code, message);
    this.reason = reason;
  }
}

/** The reason with which an error ends a connection. */
export function closingReason(error: RingtideError, isConnected: boolean): Reason {
  if (error instanceof Violation) return error.reason;
  if (error.code === "FRAME_MALFORMED") return "malformed";
  if (error.code === "TABLET_TOO_LARGE") return "packetTooLarge";
  if (error.code === "UNAUTHENTICATED" && !isConnected) return "badCredentials";
  if (error.code === "TLS_FAILED" || !isTransient(error)) return "notAuthorized";
  if (!isConnected) return "unavailable";
  return error.code === "SHUTTING_DOWN" ? "shuttingDown" : "busy";
}

/** The reason with which an error is acknowledged in MQTT 5. */
export function rejectionReason(code: ErrorCode, qos: number): Reason {
  if (code === "NO_PERMISSION") return "notAuthorized";
  // The specification allows "payloadInvalid" in PUBREC, but mosquitto 2.0.12 to 2.0.18 disconnect when they get it.
  return qos === 2 ? "notSupported" : "payloadInvalid";
}

const MAX_REASON_LENGTH = 500;

/**
 * Converts a message, which may quote a payload, to a Reason String. A client may treat control characters and
 * noncharacters as a malformed packet (MQTT 5, 1.5.4). mosquitto then reconnects, and sends the same payload again.
 */
export function reasonText(message: string): string {
  const escaped = printable(message.slice(0, MAX_REASON_LENGTH)).slice(0, MAX_REASON_LENGTH);
  return escaped.toWellFormed().replaceAll(/\p{Noncharacter_Code_Point}/gu, "\ufffd");
}

/** The properties that a client may send, by packet. Any packet may have user properties. */
const PROPERTIES: Readonly<Record<string, readonly string[]>> = {
  connect: [
    "sessionExpiryInterval",
    "receiveMaximum",
    "maximumPacketSize",
    "topicAliasMaximum",
    "requestResponseInformation",
    "requestProblemInformation",
    "authenticationMethod",
    "authenticationData",
  ],
  subscribe: ["subscriptionIdentifier"],
  pubrel: ["reasonString"],
  disconnect: ["sessionExpiryInterval", "reasonString", "serverReference"],
};

/** Decodes all packets but PUBLISH. It keeps nothing between them, so all connections of one version share one. */
export class Decoder {
  readonly #version: Version;
  #parser: Parser | undefined;
  #packet: Packet | undefined;

  constructor(version: Version) {
    this.#version = version;
  }

  /** Throws a `Violation` for a packet that the specification forbids. */
  decode(bytes: Uint8Array): Packet {
    const packet = this.#parse(bytes);
    if ("properties" in packet) checkProperties(packet);
    if (packet.messageId !== undefined && packet.messageId <= 0)
      throw new Violation("protocolError", `an MQTT ${packet.cmd} packet has no packet identifier`);
    if (packet.cmd === "connect") checkConnect(packet);
    else if (packet.length !== fixedLength(packet, this.#version))
      throw new Violation("malformed", `an MQTT ${packet.cmd} packet has a wrong length`);
    return packet;
  }

  #parse(bytes: Uint8Array): Packet {
    // Without a listener for errors, the parser throws them.
    const parser =
      this.#parser ??
      mqtt.parser({ protocolVersion: this.#version }).on("packet", (packet) => {
        this.#packet = packet;
      });
    // A parser is unusable after an error, and after CONNECT it has that client's version and password.
    this.#parser = undefined;
    try {
      parser.parse(bytes as Buffer);
    } catch (error) {
      const problem = error instanceof Error ? error.message : String(error);
      if (problem === "Invalid protocol version")
        throw new Violation("versionUnsupported", "the client uses an unknown version of MQTT: use 3.1.1 or 5");
      throw new Violation("malformed", `an MQTT packet is malformed: ${problem}`);
    }
    const packet = this.#packet;
    this.#packet = undefined;
    if (packet === undefined) throw new Violation("malformed", "an MQTT packet is incomplete");
    if (packet.cmd !== "connect") this.#parser = parser;
    return packet;
  }
}

/** The length that a packet of this type must have, or its own if that varies. */
function fixedLength({ cmd, length }: Packet, version: Version): number | undefined {
  if (cmd === "pingreq" || (cmd === "disconnect" && version < 5)) return 0;
  return cmd === "pubrel" && version < 5 ? 2 : length;
}

function checkProperties({ cmd, properties = {} }: { readonly cmd: string; readonly properties?: object }): void {
  for (const [name, value] of Object.entries(properties)) {
    if (name === "userProperties") continue;
    // The parser returns a truncated value as null or -1, and repeated ones as an array.
    if (PROPERTIES[cmd]?.includes(name) !== true || value === null || value === -1)
      throw new Violation("malformed", `an MQTT ${cmd} packet has an invalid property ${name}`);
    if (Array.isArray(value))
      throw new Violation("protocolError", `an MQTT ${cmd} packet repeats the property ${name}`);
  }
}

/** The position after the fixed header of a whole packet. */
export function bodyAt(packet: Uint8Array): number {
  let at = 1;
  while ((packet[at] as number) >= 0x80) at++;
  return at + 1;
}

function checkConnect(packet: IConnectPacket): void {
  const { protocolId, protocolVersion, clientId, username, password, will, properties } = packet;
  if ((protocolId === "MQIsdp") !== (protocolVersion === 3))
    throw new Violation("versionUnsupported", `the protocol ${protocolId} has no level ${protocolVersion}`);
  if (clientId.includes("\0") || username?.includes("\0") || (will?.qos ?? 0) > 2)
    throw new Violation("malformed", "an MQTT connect packet has a null character in a name, or a will with QoS 3");
  if (protocolVersion !== 5 && password !== undefined && username === undefined)
    throw new Violation("malformed", "an MQTT connect packet has a password but no user name");
  if (properties?.receiveMaximum === 0 || properties?.maximumPacketSize === 0)
    throw new Violation("protocolError", "an MQTT connect packet has a Receive Maximum or Maximum Packet Size of 0");
}

/** The version that a CONNECT packet names, even if the rest of it is malformed. An unknown one counts as 3.1.1. */
export function versionOf(connect: Uint8Array): Version {
  const nameAt = bodyAt(connect);
  // A bridge sets the highest bit.
  const level = (connect[nameAt + 2 + (connect[nameAt + 1] ?? 0)] ?? 0) & 0x7f;
  return level === 3 || level === 5 ? level : 4;
}

/** Encodes a packet. If it is too large for the client, its properties are left out. */
export function encode(packet: Packet, protocolVersion: Version, maxBytes: number): Uint8Array {
  const bytes = mqtt.generate(packet, { protocolVersion });
  if (bytes.length <= maxBytes) return bytes;
  return mqtt.generate({ ...packet, properties: {} } as Packet, { protocolVersion });
}
