import { duplexPair } from "node:stream";
import { text } from "node:stream/consumers";
import { expect, it } from "vitest";
import { statusServer } from "../src/index.ts";

/** Requests the page through a stream in memory that has the address of `peer`, and returns the response. */
function visit(peer: string, refusesOtherMachines: boolean, header = "accept: */*"): Promise<string> {
  const [client, socket] = duplexPair();
  const server = statusServer("Status", () => Promise.resolve({ tasks: 0 }), { refusesOtherMachines });
  server.emit("connection", Object.assign(socket, { remoteAddress: peer }));
  client.write(`GET /status HTTP/1.1\r\nhost: tool\r\n${header}\r\n\r\n`);
  return text(client);
}

const OTHER_MACHINE = "203.0.113.9";

it.each(["accept: text/html", `authorization: Basic ${btoa("root:secret")}`])(
  "a page for its own machine neither asks another one for a password nor takes it: %s",
  async (header) => {
    const response = await visit(OTHER_MACHINE, true, header);
    expect(response).toMatch(/^HTTP\/1.1 403 .*plain HTTP/s);
    expect(response).not.toContain("www-authenticate");
  },
);

it("a page for its own machine serves a proxy there", async () => {
  expect(await visit("127.0.0.1", true, `x-forwarded-for: ${OTHER_MACHINE}`)).toContain('{"tasks":0}');
});

it("any other page leaves the decision to a node", async () => {
  expect(await visit(OTHER_MACHINE, false)).toContain('{"tasks":0}');
});
