import { once } from "node:events";
import { connect as connectPlain } from "node:net";
import { connect as connectTls } from "node:tls";
import { freePort } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { HOST, unformedNode } from "../../../test/support/endpoints.ts";
import { authority, certificatesOf, keepLines } from "../../../test/support/tls.ts";
import { iotdbEndpoint } from "../src/index.ts";
import { logIn } from "./log-in.ts";

it.each([
  ["off", false, "no cluster"],
  ["off", true, /disconnected|ECONNRESET|closed/],
  ["optional", false, "no cluster"],
  ["optional", true, "no cluster"],
  ["required", false, /^this port accepts only TLS connections/],
  ["required", true, "no cluster"],
])("with tls=%s a client with TLS=%s gets: %s", async (mode, isTls, expected) => {
  const port = await freePort();
  const { logger, lines } = keepLines();
  const tls = { certificates: await certificatesOf(), isRequired: mode === "required", asksCertificate: false };
  const rules = mode === "off" ? {} : { tls };
  const endpoint = await iotdbEndpoint.open(unformedNode("iotdb", { port, rules, logger }));
  onTestFinished(() => endpoint.close(0));
  const socket = isTls ? connectTls({ host: HOST, port, ca: authority.certificate }) : connectPlain(port, HOST);
  onTestFinished(() => void socket.destroy());
  expect(await logIn(socket)).toMatch(expected);
  if (mode === "required" && !isTls) {
    await once(socket, "close");
    expect(lines).toEqual([expect.objectContaining({ message: "refused a connection" })]);
  }
});
