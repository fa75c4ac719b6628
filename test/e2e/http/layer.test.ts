import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { nodesOn } from "../../support/nodes.ts";
import { basic, send } from "./support.ts";

const HOST = "127.0.0.1";
const SELECT = "SHOW VERSION";

/** Starts the first of `count` seeds. */
async function startSeed(count: 1 | 2) {
  const { directory, nodes } = await nodesOn([HOST, HOST], count);
  const [node] = nodes;
  const { rpc } = node.spec.ports;
  const [port, influxPort] = [rpc + 1, await freePort()];
  const auditLog = `${directory}/audit.log`;
  node.startWith({ settings: { influx_port: String(influxPort), audit_log: auditLog, log_level: "debug" } });
  return { node, port, auditLog, sql: `http://${HOST}:${port}/sql`, influx: `http://${HOST}:${influxPort}` };
}

it("a node that waits for its seeds answers 503 with Retry-After on both ports", async () => {
  const { node, sql, influx } = await startSeed(2);
  await node.reportsReadiness("waiting for the other seeds");
  for (const url of [sql, `${influx}/sql`]) {
    const { status, headers, text } = await send(url, SELECT);
    expect([status, headers.get("retry-after"), text]).toEqual([503, "10", expect.stringContaining("waiting")]);
  }
  // An EventSource would not reconnect after 503.
  const live = await send(sql.replace("/sql", "/live"), undefined, { accept: "text/event-stream" });
  expect([live.status, live.text]).toEqual([200, expect.stringMatching(/event: error\n.*waiting/)]);
  expect((await send(`${influx}/metrics`)).status).toBe(404);
});

it("a node applies the rules for passwords, audits logins sparingly, and finishes requests when it stops", async () => {
  const { node, port, auditLog, sql, influx } = await startSeed(1);
  await node.reportsReadiness("200 ready");
  const [iotdbPing, influxPing] = [await send(`http://${HOST}:${port}/ping`), await send(`${influx}/ping`)];
  expect([iotdbPing.status, JSON.parse(iotdbPing.text), influxPing.status]).toMatchObject([200, { code: 200 }, 204]);
  for (const { headers } of [iotdbPing, influxPing]) expect(headers.get("x-influxdb-version")).toMatch(/\d/);

  const status = async (headers: Record<string, string>, url = sql) => (await send(url, SELECT, headers)).status;
  const remote = { "x-forwarded-for": "10.0.0.9" };
  const dummy = { authorization: "Token my-token" };
  expect([await status({}), await status(dummy), await status(basic("any", "thing"))]).toEqual([200, 200, 200]);
  expect([await status(remote), await status({ ...remote, ...basic("any", "thing") })]).toEqual([403, 403]);

  // A user's password counts from anywhere, but root's initial one does not.
  expect((await send(sql, "CREATE USER ann 'ann-secret'")).status).toBe(200);
  expect(await status({ ...remote, ...basic("ann", "ann-secret") })).toBe(200);
  expect(await status({ ...remote, ...basic("root", "root") })).toBe(403);

  // So the console shows another machine its login form.
  const browser = { ...remote, "ringtide-console": "1" };
  const inConsole = (path: string, form?: object) =>
    send(`http://${HOST}:${port}/console/${path}`, form && JSON.stringify(form), browser);
  expect(await inConsole("session")).toMatchObject({ status: 200, text: expect.not.stringContaining("login") });
  expect(await status(browser)).toBe(401);
  for (const user of ["root", ""]) {
    const { status, text, headers } = await inConsole("login", { user, password: user });
    expect([status, text, headers.get("set-cookie")]).toEqual([
      403,
      expect.stringContaining("set-root-password"),
      null,
    ]);
  }

  expect((await send(sql, "ALTER USER root SET PASSWORD 'root-secret'")).status).toBe(200);
  expect([await status({}), await status({}, `${sql}?u=ann&p=bad-secret`)]).toEqual([401, 401]);
  expect(await send(sql, SELECT, dummy)).toMatchObject({ status: 401, text: expect.stringContaining("USER:PASSWORD") });
  for (let i = 0; i < 5; i++) {
    expect(await status(remote, `${sql}?u=ann&p=ann-secret`)).toBe(200);
    expect(await status({ authorization: "Token ann:ann-secret" }, `${influx}/sql`)).toBe(200);
  }

  const statement = "INSERT INTO root.a.d(time, s) VALUES (1, 1)";
  const socket = connect(port, HOST);
  const head = `Host: ${HOST}\r\nExpect: 100-continue\r\nContent-Length: ${statement.length}`;
  socket.write(`POST /sql?u=root&p=root-secret HTTP/1.1\r\n${head}\r\n\r\n`);
  await new Promise((resolve) => socket.once("readable", resolve));
  const stopped = node.stop();
  await eventually("new requests are refused", async () => (await status(basic("ann", "ann-secret"))) === 503);
  expect(await node.page("/health")).toBe("200 the process works");
  socket.write(statement);
  expect(await text(socket)).toMatch(/100 Continue.*HTTP\/1.1 200 /s);
  await stopped;

  const audited = readFileSync(auditLog, "utf8");
  const logIns = audited.split("\n").filter((line) => line.includes('"audit: log-in"') && line.includes('"ann"'));
  expect(logIns).toEqual([expect.stringContaining("http_port"), expect.stringContaining("influx_port")]);
  expect(audited).toContain("wrong user or password");
  expect(`${audited}${node.output}`).not.toContain("-secret");
});
