import { expect, it } from "vitest";
import { missingMajority } from "../src/waiting.ts";

it.each([
  [4, "g1, g2, g3, g4: no response from node 1 (h:1), node 2 (h:2), node 3 (h:3), node 4 (h:4)"],
  [6, "g1, g2, g3, g4 and 2 more: no response from node 1 (h:1), node 2 (h:2), node 3 (h:3), node 4 (h:4) and 2 more"],
])("names at most four of %i groups without a majority, and of their nodes", (length, text) => {
  const numbers = Array.from({ length }, (_, i) => i + 1);
  const status: unknown = {
    groups: numbers.map((node) => ({ group: `g${node}`, replicas: [{ node, alive: false }] })),
    nodes: numbers.map((node) => ({ node, host: "h", clientPort: node })),
  };
  expect(missingMajority(status as Parameters<typeof missingMajority>[0])).toBe(`no majority for ${text}`);
});
