import { expect, it } from "vitest";
import { operate } from "../src/operator/operate.ts";
import type { Serving } from "../src/readiness.ts";

const members = [{ id: 1, uuid: "u", addresses: { host: "n1", metaPort: 9003, dataPort: 40010, clientPort: 55560 } }];
/** Allows everything. */
const sessions = {
  require: async () => undefined,
  order: async (_: unknown, _order: string, act: () => unknown) => act(),
};
/** The parts that these commands use before they are rejected. */
const serving = { cluster: { members }, sessions } as unknown as Serving;
const root = { name: "root", credential: undefined, from: "127.0.0.1:1", endpoint: "client" } as const;

it.each([
  ["no JSON", "{", "FRAME_MALFORMED", "a JSON object"],
  ["no object", "7", "FRAME_MALFORMED", "a JSON object"],
  ["no command", "{}", "UNSUPPORTED", "'undefined'"],
  ["an unknown command", '{"do":"explode"}', "UNSUPPORTED", "'explode'"],
  ["a node that is no number", '{"do":"remove","node":"1"}', "CONFIG_INVALID_VALUE", "'node'"],
  ["an unknown address", '{"do":"remove","host":"n2","metaPort":9003}', "NODE_UNKNOWN", "the members are n1:9003"],
  ["no number of replicas", '{"do":"replicas","replicas":0}', "CONFIG_INVALID_VALUE", "'replicas'"],
  ["neither pause nor resume", '{"do":"pause"}', "CONFIG_INVALID_VALUE", "'isPaused'"],
  ["a path that is no text", '{"do":"partitions","path":7}', "CONFIG_INVALID_VALUE", "'path'"],
  ["a malformed path", '{"do":"partitions","path":"root..a"}', "PATH_INVALID", "'root..a' is not a valid path"],
])("refuses %s", async (_, json, code, text) => {
  await expect(operate(serving, root, json)).rejects.toMatchObject({
    code,
    message: expect.stringContaining(text) as string,
  });
});
