import { createHash } from "node:crypto";
import { describe, expect, it } from "vitest";
import { placeRestored } from "../../src/node/restore.ts";

/** `hosts` has one letter per seed. Seeds with the same letter share a host. */
function plan(hosts: string, replicas: number, groupCount: number) {
  const seeds = Array.from(hosts, (host, i) => ({
    host,
    metaPort: 9000 + i,
    dataPort: 9100 + i,
    clientPort: 9200 + i,
  }));
  const groups = Array.from({ length: groupCount }, (_, i) => ({ group: i + 1, epoch: i % 2, slots: [] }));
  return placeRestored(groups, seeds, replicas);
}

/** Every way in which `count` seeds can share hosts. */
function hostPatterns(count: number): string[] {
  if (count === 0) return [""];
  return hostPatterns(count - 1).flatMap((hosts) =>
    Array.from("abcdef".slice(0, new Set(hosts).size + 1), (host) => hosts + host),
  );
}

// The expected values come from the code of release 0.4.0, and must never change: seeds compare a digest of their plans.
describe("a restore places the groups as release 0.4.0 does", () => {
  it("with four replicas on two hosts", () => {
    expect(plan("aaabbb", 4, 3).map(({ home, members }) => ({ home, members }))).toEqual([
      { home: 1, members: [1, 4, 2, 3] },
      { home: 2, members: [5, 1, 6, 2] },
      { home: 3, members: [3, 4, 5, 6] },
    ]);
  });

  it.for([
    { replicas: 1, digest: "a7c7c41cace2689b" },
    { replicas: 2, digest: "b7de53d286b5c1ab" },
    { replicas: 3, digest: "805580e9c981eb2c" },
    { replicas: 4, digest: "8d4e9b49d3ae6419" },
    { replicas: 5, digest: "b93edb86c47f396f" },
  ])("with $replicas replicas on up to six seeds, however they share hosts", ({ replicas, digest }) => {
    const hash = createHash("sha256");
    for (let seeds = replicas; seeds <= 6; seeds++)
      for (const hosts of hostPatterns(seeds))
        for (const groupCount of [2, seeds, 16]) hash.update(JSON.stringify(plan(hosts, replicas, groupCount)));
    expect(hash.digest("hex").slice(0, 16)).toBe(digest);
  });
});
