import { expect, it } from "vitest";
import { ask, exchange, serve } from "./support.ts";

const basic = (pair: string, encoding: BufferEncoding = "utf8") =>
  `Basic ${Buffer.from(pair, encoding).toString("base64")}`;

it("reads the credentials in every form that clients send", async () => {
  const { port } = await serve();
  const forms = {
    [basic("ann:a:b")]: "ann/a:b",
    [basic("zoë:süß")]: "zoë/süß",
    [basic("zoë:süß", "latin1")]: "zoë/süß",
    "Token ann:a b": "ann/a b",
    "bearer ann:secret": "ann/secret",
    [Buffer.from("Token zoë:🔑").toString("latin1")]: "zoë/🔑",
    "Token my-token": "/",
    "Token :": "/",
    Token: "/",
    "Digest ann:secret": "/",
  };
  for (const [authorization, caller] of Object.entries(forms))
    expect(await ask(port, "GET /who", { authorization }), authorization).toBe(`200 ${caller}`);
  expect(await ask(port, "GET /who?u=bob&p=%26%3F", { authorization: "Token x" })).toBe("200 bob/&?");
  expect(await ask(port, "GET /who?u=&p=", { authorization: basic("ann:a") })).toBe("200 ann/a");
  expect(await exchange(port, "GET /who?u=bob&p=wrong")).toMatch(/^HTTP\/1.1 401 .*www-authenticate: Basic /s);
});

it("asks the node before it serves a request without a password", async () => {
  const [strict, lax] = [await serve(), await serve({ needsPassword: false })];
  for (const proxied of [{ forwarded: "for=10.0.0.9" }, { "x-forwarded-for": "127.0.0.1" }, { "x-real-ip": "::1" }]) {
    expect(await ask(strict.port, "GET /who", proxied)).toMatch(/^403 .*not this machine/);
    expect(await ask(strict.port, "GET /who?u=ann&p=a", proxied)).toBe("200 ann/a");
    expect(await ask(strict.port, "GET /health", proxied)).toBe("200 works");
    expect(await ask(lax.port, "GET /who", proxied)).toBe("200 /");
  }
});

it("answers only to addresses and known names without a password", async () => {
  const { port } = await serve({ needsPassword: false });
  for (const host of ["10.0.0.1:80", "[::1]:80", "db", "a.localhost", "DB1.example.com.:80", "app.example.com"])
    expect(await ask(port, "GET /who", { host }), host).toBe("200 /");
  for (const host of ["other.example", "127.0.0.1.other.example:80", "db1.example.com.other.example"]) {
    expect(await ask(port, "GET /who", { host, origin: `http://${host}` }), host).toMatch(/^403 .*http_origins/);
    expect(await ask(port, "GET /who?u=ann&p=a", { host })).toBe("200 ann/a");
  }
});

it("refuses foreign pages even with a password, before the route runs", async () => {
  const { port, held } = await serve();
  const foreign: readonly Record<string, string>[] = [
    { origin: "https://other.example" },
    { origin: "null" },
    { origin: "http://127.0.0.1:3000" },
    { origin: "http://app.example.com" },
    { "sec-fetch-site": "cross-site" },
    { "sec-fetch-site": "same-site" },
  ];
  for (const headers of foreign) {
    const response = await exchange(port, "POST /held?u=ann&p=a", headers);
    expect(response).toMatch(/^HTTP\/1.1 403 .*http_origins/s);
    expect(response).not.toContain("access-control");
  }
  expect(held).toEqual([]);
  const own: readonly Record<string, string>[] = [
    { origin: "http://127.0.0.1" },
    { "sec-fetch-site": "none" },
    { origin: "https://proxy.example", "sec-fetch-site": "same-origin" },
  ];
  for (const headers of own) expect(await ask(port, "POST /who", headers)).toBe("200 /");
});

it("lets pages of http_origins send requests and read the responses, including errors", async () => {
  const { port } = await serve();
  const page = { origin: "https://app.example.com", "sec-fetch-site": "cross-site" };
  const allowed = "access-control-allow-origin: https://app.example.com";
  const preflight = await exchange(port, "OPTIONS /who", { ...page, "access-control-request-headers": "a, b" });
  for (const line of ["HTTP/1.1 204", allowed, "allow-methods: GET, HEAD, POST", "allow-headers: a, b"])
    expect(preflight).toContain(line);
  expect(await exchange(port, "POST /who", page)).toMatch(new RegExp(`^HTTP/1.1 200 .*${allowed}`, "s"));
  expect(await exchange(port, "POST /who?u=a&p=wrong", page)).toMatch(new RegExp(`^HTTP/1.1 401 .*${allowed}`, "s"));
  expect(await ask(port, "OPTIONS /who", { origin: "https://other.example" })).toMatch(/^403 .*http_origins/);
});
