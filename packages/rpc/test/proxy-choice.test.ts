import { describe, expect, it } from "vitest";
import { chooseProxy } from "../src/grpc-js/proxy-choice.ts";

const TARGET = { host: "hq.example.com", port: 5555 };

describe("the choice of a proxy", () => {
  it("prefers the key to https_proxy, and that to HTTPS_PROXY", () => {
    const environment = { https_proxy: "lower:1", HTTPS_PROXY: "http://upper/", http_proxy: "http://other" };
    expect(chooseProxy(TARGET, "http://a%40b:p%2F%25:x@[::1]:3128", environment)).toEqual({
      address: { host: "::1", port: 3128 },
      user: "a@b",
      password: "p/%:x",
      source: "proxy",
    });
    expect(chooseProxy(TARGET, "", environment)).toMatchObject({ address: { host: "lower", port: 1 }, user: "" });
    expect(chooseProxy(TARGET, "", { ...environment, https_proxy: "" })).toMatchObject({
      address: { host: "upper", port: 80 },
      source: "HTTPS_PROXY",
    });
    expect(chooseProxy(TARGET, "none", environment)).toBeUndefined();
    expect(chooseProxy(TARGET, "", { http_proxy: "http://other" })).toBeUndefined();
  });

  it.each([
    ["*", "hq.example.com", true],
    ["localhost, example.com", "HQ.example.com", true],
    [".example.com", "example.com", true],
    ["*.example.com", "hq.example.com.", true],
    ["ample.com", "hq.example.com", false],
    ["localhost,", "hq.example.com", false],
    ["example.com:5555", "hq.example.com", true],
    ["example.com:443", "hq.example.com", false],
    ["10.0.0.1", "10.0.0.1", true],
    ["0.0.1", "10.0.0.1", false],
    ["10.0.0.0/8", "10.200.0.1", true],
    ["10.0.0.0/8,10.0.0.0/99", "11.0.0.1", false],
    ["::1", "::1", true],
    ["[::1]:5555", "::1", true],
    ["fd00::/8", "fd12::1", true],
  ])("with no_proxy=%s, connects to %s directly: %s", (list, host, isDirect) => {
    expect(chooseProxy({ host, port: 5555 }, "http://proxy", { no_proxy: list }) === undefined).toBe(isDirect);
  });

  it.each([
    "socks5://u:secret@p:1080",
    "https://u:secret@p",
    "http://u:secret@p:x",
    "http://u:1/secret@p",
    "u:secret%@p",
  ])("refuses %s without showing it", (url) => {
    const refusal = { code: "CONFIG_INVALID_VALUE", message: expect.stringMatching(/^https_proxy (?!.*secret)/) };
    expect(() => chooseProxy(TARGET, "", { https_proxy: url })).toThrow(expect.objectContaining(refusal));
  });
});
