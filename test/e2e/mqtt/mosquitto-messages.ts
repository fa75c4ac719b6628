/** Generates messages that mosquitto accepts and forwards, but that a node may not be able to store. */
import type { SeededRandom } from "@ringtide/testkit/testing";
import type { Sent } from "./mosquitto-support.ts";

/** mosquitto accepts these in a payload, but in no string of a packet. */
const FORBIDDEN = ["\t", "\r", "\0", "\x1b", "\x7f", "\x85", "\x9f", "\ufdd0", "\ufffe", "\u{1ffff}"];
const ALLOWED = [
  " ",
  ".",
  '"',
  "`",
  "\\",
  "*",
  "%",
  ":",
  "=",
  ",",
  "/",
  "$",
  "--",
  "\u00a0",
  "\ufeff",
  "\ufffd",
  "🙂",
  "a",
  "1",
];

function textOf(random: SeededRandom, pieces: readonly string[]): string {
  return Array.from({ length: 1 + random.below(5) }, () => random.pick(pieces)).join("");
}

export function randomProperties(random: SeededRandom): NonNullable<Sent["properties"]> {
  const text = () => textOf(random, ALLOWED);
  return {
    ...(random.chance(0.3) && { contentType: text(), responseTopic: text() }),
    ...(random.chance(0.3) && { correlationData: Buffer.from(random.bytes(random.below(300))) }),
    ...(random.chance(0.3) && { messageExpiryInterval: 86_400, payloadFormatIndicator: random.chance(0.5) }),
    ...(random.chance(0.3) && { userProperties: { [text()]: [text(), "x".repeat(random.below(60_000))] } }),
  };
}

/**
 * Returns one message of each kind in random order, for a bridge that removes the prefix `sensors/`. Exactly one is too large, and
 * exactly one needs a privilege outside `root.mqtt`.
 */
export function oddMessages(random: SeededRandom): readonly Pick<Sent, "topic" | "payload">[] {
  const odd = () => textOf(random, [...FORBIDDEN, ...ALLOWED]);
  const payloads = [
    "boot ok\treason=power",
    `m a${random.pick(FORBIDDEN)}b=1x`,
    `m,${odd()}=${odd()} ${odd()}=${odd()}`,
    `{"${odd()}`,
    JSON.stringify({ [odd()]: odd(), time: odd() }),
    JSON.stringify({ device: `x${odd()}`, measurements: [odd()], values: [1] }),
    // Without a timestamp, a retained message may be skipped as a replay before it is refused.
    JSON.stringify({ device: "root.secret.d", timestamp: 1, measurements: ["v"], values: [1] }),
    "[".repeat(1 + random.below(10_000)),
    "",
    "1",
    odd(),
    Buffer.from(random.bytes(1 + random.below(100))),
    Buffer.alloc(1024 * 1024 + random.below(300_000), "x"),
  ];
  const topics = [
    "",
    "/",
    `$${textOf(random, ALLOWED)}`,
    `odd/${textOf(random, ALLOWED)}`,
    "x".repeat(65_000),
    "a/".repeat(150),
  ];
  const all = [
    ...payloads.map((payload) => ({ topic: "sensors/odd/payload", payload })),
    ...topics.map((topic) => ({ topic: `sensors/${topic}`, payload: "1" })),
  ];
  return Array.from({ length: all.length }, () => all.splice(random.below(all.length), 1)).flat();
}
