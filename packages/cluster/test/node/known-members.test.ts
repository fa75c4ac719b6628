import { expect, it } from "vitest";
import { parseKnownMembers } from "../../src/formation/identity.ts";

const MEMBER = { id: 1, uuid: "a", addresses: { host: "127.0.0.1" } };

it("accepts a peer's list of members", () => {
  const known = { index: 7, nodes: [MEMBER] };
  expect(parseKnownMembers(JSON.stringify(known), "node 2")).toEqual(known);
});

it.each([
  "{",
  "null",
  JSON.stringify({ nodes: [MEMBER] }),
  JSON.stringify({ index: 7, nodes: [] }),
  JSON.stringify({ index: 7, nodes: [null] }),
  JSON.stringify({ index: 7, nodes: [{ ...MEMBER, addresses: {} }] }),
])("rejects %s as a list of members, and names the peer", (json) => {
  expect(() => parseKnownMembers(json, "node 2")).toThrow(
    expect.objectContaining({ code: "FRAME_MALFORMED", message: expect.stringContaining("node 2") }),
  );
});
