import { request as requestPlain } from "node:http";
import { request as requestTls } from "node:https";
import { tmpdir } from "node:os";
import { text } from "node:stream/consumers";
import { systemClock } from "@ringtide/common/node";
import { freePort } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { HOST, unformedNode } from "../../../test/support/endpoints.ts";
import { authority, certificatesOf, keepLines } from "../../../test/support/tls.ts";
import { httpEndpoints } from "../src/endpoints/http/endpoints.ts";
import { textPage } from "../src/monitoring/pages.ts";
import { Readiness } from "../src/readiness.ts";

/** Returns the status and text of the page, or the connection's error. */
function get(port: number, isTls: boolean): Promise<string> {
  return new Promise((resolve) => {
    const options = { host: HOST, port, path: "/works", agent: false, ca: authority.certificate };
    const request = isTls ? requestTls(options) : requestPlain(options);
    request.on("response", (response) => {
      void text(response).then((page) => resolve(`${response.statusCode} ${page.trim()}`));
    });
    request.on("error", (error) => resolve(error.message));
    request.end();
  });
}

it.each([
  ["off", false, "200 yes"],
  ["off", true, /wrong version|packet length|socket/],
  ["optional", false, "200 yes"],
  ["optional", true, "200 yes"],
  ["required", false, /^400 this port accepts only TLS connections.*https/],
  ["required", true, "200 yes"],
])("with tls=%s the page for a caller with TLS=%s is %s", async (mode, isTls, expected) => {
  const port = await freePort();
  const { logger, lines } = keepLines();
  const tls = { certificates: await certificatesOf(), isRequired: mode === "required", asksCertificate: false };
  const rules = mode === "off" ? {} : { tls };
  const endpoint = await httpEndpoints(
    { "/works": () => textPage(200, "yes") },
    new Readiness(systemClock),
    tmpdir(),
  ).http.open(unformedNode("http", { port, rules, logger }));
  onTestFinished(() => endpoint.close(0));
  for (let i = 0; i < 3; i++) expect(await get(port, isTls)).toMatch(expected);
  const refusals = lines.filter(({ level }) => level === "warn").map(({ fields }) => fields["code"]);
  expect(refusals).toEqual(typeof expected === "string" ? [] : Array(3).fill(isTls ? "REQUEST_INVALID" : "TLS_FAILED"));
});
