import { UserShares } from "@ringtide/common";
import { expect, it } from "vitest";
import { BufferedResult } from "../src/rest/results.ts";

it("refuses the results of the user who has filled the memory, and releases those of a client that has gone", () => {
  const memory = new UserShares();
  const part = "x".repeat(16 * 1024 * 1024);
  const gone = new AbortController();
  for (let i = 0; i < 16; i++) {
    const unread = new BufferedResult(memory, "ann");
    unread.response([unread.hold(part)], gone.signal);
  }
  const ofAnn = new BufferedResult(memory, "ann");
  const ofBob = new BufferedResult(memory, "bob");
  expect(() => ofAnn.hold("x")).toThrow("REST results take over 256 MiB");
  ofAnn.release();
  ofBob.hold(part);
  gone.abort();
  expect([memory.of("ann"), memory.total]).toEqual([0, part.length]);
});
