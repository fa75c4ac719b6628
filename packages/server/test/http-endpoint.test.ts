import { type AddressInfo, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { type Logger, nullLogger, RingtideError } from "@ringtide/common";
import { isOwnMachine, systemClock } from "@ringtide/common/node";
import { freePort } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { HOST, unformedNode } from "../../../test/support/endpoints.ts";
import { httpEndpoints } from "../src/endpoints/http/endpoints.ts";
import type { NodeMetrics } from "../src/monitoring/node-metrics.ts";
import { monitoringPages, textPage } from "../src/monitoring/pages.ts";
import { Readiness } from "../src/readiness.ts";

const readiness = new Readiness(systemClock);

it("stays closed with a warning while another program has the port, and can still be closed", async () => {
  const other = createServer();
  const taken = await freePort();
  await new Promise<void>((resolve) => other.listen(taken, HOST, resolve));
  const { port } = other.address() as AddressInfo;
  const warnings: unknown[] = [];
  const logger: Logger = { ...nullLogger, warn: (_, fields) => warnings.push(fields) };
  const endpoint = await httpEndpoints({}, readiness, tmpdir()).http.open(unformedNode("http", { port, logger }));
  expect(warnings).toEqual([
    { host: HOST, port, reason: expect.stringContaining("in use by another program") as string },
  ]);
  await endpoint.close(0);
  await new Promise((resolve) => other.close(resolve));
});

async function openEndpoint(): Promise<number> {
  const port = await freePort();
  const pages = {
    "/works": () => textPage(200, "yes"),
    "/fails": () => Promise.reject(new Error("a page that fails")),
  };
  const endpoint = await httpEndpoints(pages, readiness, tmpdir()).http.open(unformedNode("http", { port }));
  onTestFinished(() => endpoint.close(0));
  return port;
}

it("answers 500 for a page that fails, and keeps running", async () => {
  const port = await openEndpoint();
  const failed = await fetch(`http://${HOST}:${port}/fails`);
  expect([failed.status, await failed.text()]).toEqual([500, "failed to render this page: see the node's log\n"]);
  expect((await fetch(`http://${HOST}:${port}/works`)).status).toBe(200);
});

it("tells a client why /metrics is refused, without logging an error", async () => {
  const codes = { UNAUTHENTICATED: 401, NO_PERMISSION: 403, OVERLOADED: 503, NET_UNREACHABLE: 503 } as const;
  for (const code of Object.keys(codes) as (keyof typeof codes)[]) {
    const logIn = () => Promise.reject(new RingtideError(code, "for a reason"));
    const readiness = { serving: { sessions: { logIn } } } as unknown as Readiness;
    const page = monitoringPages({} as NodeMetrics, readiness, isOwnMachine)["/metrics"];
    const answer = await page?.({ authorization: undefined, origin: { from: "203.0.113.9:5000", endpoint: "http" } });
    expect(answer).toMatchObject({ status: codes[code], text: "for a reason\n" });
  }
});

it("shows the metrics of a starting node only on its own machine, and not through a proxy", async () => {
  const metrics = { render: async () => "up 1" } as NodeMetrics;
  const page = monitoringPages(metrics, readiness, isOwnMachine)["/metrics"];
  const statusFor = async (from: string, isRelayed = false) =>
    (await page?.({ authorization: undefined, origin: { from, endpoint: "http", isRelayed } }))?.status;
  expect(await statusFor("127.0.0.1:5000")).toBe(200);
  expect(await statusFor("127.0.0.1:5000", true)).toBe(503);
  expect(await statusFor("203.0.113.9:5000")).toBe(503);
});

it("does not read the body of a request, and refuses what is not HTTP", async () => {
  const port = await openEndpoint();
  const answerTo = async (request: string): Promise<string> => {
    const socket = connect(port, HOST);
    socket.write(request);
    let answer = "";
    for await (const chunk of socket) answer += String(chunk);
    return answer;
  };
  expect(await answerTo("GET /works HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000\r\n\r\nabc")).toMatch(
    /^HTTP\/1.1 200 /,
  );
  expect(await answerTo("nonsense\r\n\r\n")).toMatch(/^HTTP\/1.1 400 /);
  expect(await answerTo(`GET /works HTTP/1.1\r\nHost: a\r\nX: ${"x".repeat(20_000)}\r\n\r\n`)).toMatch(
    /^HTTP\/1.1 431 /,
  );
});
