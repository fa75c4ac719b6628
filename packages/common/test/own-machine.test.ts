import { networkInterfaces } from "node:os";
import { expect, it } from "vitest";
import { hostOfPeer } from "../src/config/addresses.ts";
import { isOwnMachine } from "../src/node/own-machine.ts";

it("counts loopback and the addresses of the interfaces as this machine, and nothing else", () => {
  const listed = Object.values(networkInterfaces()).flatMap((entries = []) => entries.map(({ address }) => address));
  for (const host of ["127.0.0.9", "::1", "::ffff:127.0.0.1", ...listed])
    expect(isOwnMachine(hostOfPeer(`${host}:5000`)), host).toBe(true);
  for (const peer of ["203.0.113.9:5000", "::ffff:203.0.113.9:5000", "2001:db8::1:5000", "unknown:0", ""])
    expect(isOwnMachine(hostOfPeer(peer)), peer).toBe(false);
});
