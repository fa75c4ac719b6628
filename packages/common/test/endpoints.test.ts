import { endpointSettings, loadConfig } from "@ringtide/common";
import { expect, it } from "vitest";

function syncEndpoint(flags: Record<string, string>) {
  const { config } = loadConfig({ clusterText: "", engineText: "", clusterFile: "c", engineFile: "e", flags });
  return endpointSettings(config, "sync");
}

it("the sync port is closed until it is enabled, and then allows all addresses", () => {
  expect(syncEndpoint({}).address.port).toBe(0);
  expect(syncEndpoint({ is_sync_enable: "true" })).toEqual({ address: { host: "127.0.0.1", port: 5555 }, allowed: [] });
  expect(syncEndpoint({ is_sync_enable: "true", sync_server_port: "0" }).address.port).toBe(0);
});

it("an allowlist allows all addresses only if it covers IPv4 and IPv6", () => {
  const allowed = (list: string) => syncEndpoint({ ip_white_list: list }).allowed.length;
  expect([allowed("::/0, 10.0.0.0/8, 0.0.0.0/0"), allowed("0.0.0.0/0"), allowed("10.0.0.0/8,::/0")]).toEqual([0, 1, 2]);
});

it("a duplicate port number is rejected only if the port is enabled", () => {
  const taken = { sync_server_port: "55560" };
  expect(syncEndpoint(taken).address.port).toBe(0);
  expect(() => syncEndpoint({ ...taken, is_sync_enable: "true" })).toThrow(
    /cluster_rpc_port and sync_server_port are both/,
  );
});
