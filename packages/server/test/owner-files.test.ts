import { loadConfig } from "@ringtide/common";
import { expect, it } from "vitest";
import { ownerEndpoint } from "../src/owner-files.ts";

function endpointWith(flags: Readonly<Record<string, string>>) {
  const texts = { clusterText: "", engineText: "", clusterFile: "", engineFile: "" };
  const { config } = loadConfig({ ...texts, flags: { cluster_rpc_ip: "db1.example", ...flags } });
  return ownerEndpoint(config, "/srv/ringtide");
}

it("names an address at which local programs reach the client port", () => {
  expect(endpointWith({})).toEqual({ address: "db1.example:55560" });
  expect(endpointWith({ bind_address: "10.0.0.7", cluster_rpc_port: "7000" })).toEqual({ address: "10.0.0.7:7000" });
  expect(endpointWith({ bind_address: "0.0.0.0" })).toEqual({ address: "127.0.0.1:55560" });
  expect(endpointWith({ bind_address: "::" })).toEqual({ address: "[::1]:55560" });
  // The allowlist need not include loopback.
  expect(endpointWith({ bind_address: "0.0.0.0", cluster_rpc_allow: "10.0.0.0/8" })).toEqual({
    address: "db1.example:55560",
  });
});

it("names the certificate authorities and the certified host if TLS is required", () => {
  const files = { tls_certificate: "certs/node.crt", tls_key: "certs/node.key", tls_authorities: "certs/ca.crt" };
  expect(endpointWith({ ...files, tls: "optional", bind_address: "0.0.0.0" })).toEqual({ address: "127.0.0.1:55560" });
  expect(endpointWith({ ...files, tls: "required", bind_address: "0.0.0.0" })).toEqual({
    address: "db1.example:55560",
    authorities: "/srv/ringtide/certs/ca.crt",
  });
});
