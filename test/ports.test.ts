import { expect, it } from "vitest";
import { portsFor } from "./support/ports.ts";

it("gives clusters that start at once no port in common", async () => {
  const clusters = await Promise.all(Array.from({ length: 30 }, () => portsFor(3)));
  const ports = clusters.flat().flatMap((node) => Object.values(node));
  expect(new Set(ports).size).toBe(ports.length);
});
