/** Decodes PUBLISH packets. mqtt-packet takes longer than parsing the payload, and cannot read the start of a packet. */
import { variableIntegerAt } from "./frames.ts";
import { bodyAt, type Version, Violation } from "./packets.ts";

export interface Publish {
  readonly qos: number;
  /** The packet identifier, or 0 with QoS 0. */
  readonly id: number;
  /** The DUP flag: the client may have sent this message before. */
  readonly isResent: boolean;
  readonly isRetained: boolean;
  readonly topic: string;
  /** "unknown" if the properties are invalid, or lie beyond the part of the packet that was kept. */
  readonly alias: number | "unknown" | undefined;
  readonly payload: Uint8Array;
  /** The size of the packet as it was sent. */
  readonly sizeBytes: number;
  /** A breach of the specification that leaves the packet identifier readable, so the message can be acknowledged. */
  readonly violation: Violation | undefined;
}

const TOPIC_ALIAS = 0x23;
const USER_PROPERTY = 0x26;
/** The properties that a client may publish with. A value has a fixed size, or parts that begin with their length. */
const PROPERTIES: ReadonlyMap<number, { readonly bytes: number; readonly parts: number }> = new Map([
  [0x01, { bytes: 1, parts: 0 }], // Payload Format Indicator
  [0x02, { bytes: 4, parts: 0 }], // Message Expiry Interval
  [0x03, { bytes: 0, parts: 1 }], // Content Type
  [0x08, { bytes: 0, parts: 1 }], // Response Topic
  [0x09, { bytes: 0, parts: 1 }], // Correlation Data
  [TOPIC_ALIAS, { bytes: 2, parts: 0 }],
  [USER_PROPERTY, { bytes: 0, parts: 2 }],
]);

const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });
const STRICT_UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** `bytes` may be only the start of the packet. Throws a `Violation` if the message cannot be acknowledged. */
export function decodePublish(bytes: Uint8Array, version: Version): Publish {
  const flags = bytes[0] as number;
  const qos = (flags >> 1) & 3;
  const topicAt = bodyAt(bytes) + 2;
  const sizeBytes = topicAt - 2 + (variableIntegerAt(bytes, 1, bytes.length)?.value ?? 0);
  const idAt = topicAt + uint16At(bytes, topicAt - 2);
  const propertiesAt = idAt + (qos > 0 ? 2 : 0);
  if (qos === 3 || propertiesAt > sizeBytes)
    throw new Violation("malformed", "an MQTT publish packet has QoS 3, or is truncated");
  const id = qos > 0 ? uint16At(bytes, idAt) : 0;
  if (qos > 0 && id === 0) throw new Violation("protocolError", "an MQTT publish packet has no packet identifier");
  const isResent = (flags & 8) !== 0;
  const topicBytes = bytes.subarray(topicAt, idAt);
  const topic = UTF8.decode(topicBytes);
  const properties = version === 5 ? readProperties(bytes, propertiesAt) : undefined;
  const alias = properties?.alias;
  let violation = properties?.violation ?? topicViolation(topic, topicBytes, alias !== undefined);
  if (isResent && qos === 0) violation ??= new Violation("malformed", "a message with QoS 0 has the DUP flag");
  const payload = bytes.subarray(properties?.end ?? propertiesAt);
  return { qos, id, isResent, isRetained: (flags & 1) !== 0, topic, alias, payload, sizeBytes, violation };
}

interface Properties {
  readonly alias: Publish["alias"];
  readonly end: number;
  readonly violation: Violation | undefined;
}

/** Only the topic alias has a meaning for a node. */
function readProperties(bytes: Uint8Array, start: number): Properties {
  if (bytes[start] === 0) return { alias: undefined, end: start + 1, violation: undefined };
  const invalid = (reason: "malformed" | "protocolError", problem: string): Properties => ({
    alias: "unknown",
    end: bytes.length,
    violation: new Violation(reason, `the properties of the message are invalid: ${problem}`),
  });
  const length = variableIntegerAt(bytes, start, bytes.length);
  if (length === undefined || length.end + length.value > bytes.length)
    return invalid("malformed", "they are longer than the packet");
  const end = length.end + length.value;
  const seen: number[] = [];
  let alias: number | undefined;
  let at = length.end;
  while (at < end) {
    const code = bytes[at++] as number;
    const format = PROPERTIES.get(code);
    if (format === undefined) return invalid("malformed", `a client cannot send the property ${code}`);
    if (seen.includes(code)) return invalid("protocolError", `the property ${code} is repeated`);
    if (code !== USER_PROPERTY) seen.push(code);
    if (code === TOPIC_ALIAS) alias = uint16At(bytes, at);
    at += format.bytes;
    for (let part = 0; part < format.parts; part++) at += 2 + uint16At(bytes, at);
  }
  return at === end ? { alias, end, violation: undefined } : invalid("malformed", "the last one is truncated");
}

function topicViolation(topic: string, bytes: Uint8Array, hasAlias: boolean): Violation | undefined {
  // A bridge that removes the prefix `sensors/` forwards a message on `sensors/` in this way.
  if (topic === "" && !hasAlias) return new Violation("protocolError", "the topic is empty");
  if (!/[#+\0\ufffd]/.test(topic)) return undefined;
  if (topic.includes("\0")) return new Violation("malformed", "the topic has a null character");
  if (/[#+]/.test(topic)) return new Violation("topicInvalid", "the topic has a wildcard, # or +");
  try {
    STRICT_UTF8.decode(bytes);
    return undefined;
  } catch {
    return new Violation("malformed", "the topic is not UTF-8");
  }
}

function uint16At(bytes: Uint8Array, at: number): number {
  return ((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0);
}

/** Returns the topic of a PUBLISH packet with QoS 0, or undefined for any other packet. The packet may be malformed. */
export function topicAtQos0(bytes: Uint8Array): string | undefined {
  if (((bytes[0] as number) & 0xf6) !== 0x30) return undefined;
  const topicAt = bodyAt(bytes) + 2;
  return UTF8.decode(bytes.subarray(topicAt, topicAt + uint16At(bytes, topicAt - 2)));
}
