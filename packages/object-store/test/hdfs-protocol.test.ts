import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { join } from "node:path";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { createAuthority, createCertificate } from "@ringtide/certs";
import { describe, expect, it, onTestFinished } from "vitest";
import { hdfsPlaceIn } from "../src/hadoop-conf.ts";
import { type Environment, openStore, readWhole } from "../src/index.ts";
import {
  bytesOf,
  fastClock,
  type MockRequest,
  type MockResponse,
  namesIn,
  ports,
  serveMock,
  temporaryDirectory,
} from "./support.ts";

const MIB = 1024 * 1024;
const DONE: MockResponse = [200, '{"boolean":true}'];

function configuration(properties: Readonly<Record<string, string>>): Environment {
  const directory = temporaryDirectory();
  const lines = Object.entries(properties).map(
    ([name, value]) => `<property><name>${name}</name><value>${value}</value></property>`,
  );
  writeFileSync(join(directory, "core-site.xml"), "<configuration/>");
  writeFileSync(join(directory, "hdfs-site.xml"), `<configuration>${lines.join("\n")}</configuration>`);
  return { HADOOP_CONF_DIR: directory };
}

/** The service `lake`, with one name node on loopback. */
async function storeAt(respond: (request: MockRequest) => MockResponse, variables: Environment = {}, more = {}) {
  const address = `127.0.0.1:${await serveMock(createServer(), respond)}`;
  const properties = { "dfs.ha.namenodes.lake": "a", "dfs.namenode.http-address.lake.a": address, ...more };
  return openStore("hdfs://lake/f", {
    ...ports,
    clock: fastClock,
    environment: { ...configuration(properties), ...variables },
  });
}

it("has the data nodes sync each file to their disks", async () => {
  const flags: unknown[] = [];
  const store = await storeAt(({ url }) => {
    if (url.searchParams.get("op") !== "CREATE") return DONE;
    if (!url.searchParams.has("datanode")) return [307, "", { location: `${url.href}&datanode` }];
    flags.push(url.searchParams.get("createflag")?.split(","));
    return [201];
  });
  await store.create("a", bytesOf("x"));
  await store.put("b", { sizeBytes: 1, read: async () => bytesOf("x") });
  expect(flags).toEqual(Array(2).fill(expect.arrayContaining(["CREATE", "SYNC_BLOCK"])));
});

it("reads a file of more than 64 MiB", async () => {
  const length = 64 * MIB + 1;
  const store = await storeAt(({ url }) =>
    url.searchParams.get("op") === "OPEN"
      ? [200, new Uint8Array(length)]
      : [200, JSON.stringify({ FileStatus: { length } })],
  );
  await expect(readWhole(store, "a", 256 * MIB).then((bytes) => bytes?.length)).resolves.toBe(length);
});

it("does not retry what the server has not implemented", async () => {
  await expect((await storeAt(() => [501])).remove("a")).rejects.toMatchObject({ code: "UNSUPPORTED" });
});

it("lists other programs' directories, whatever their names", async () => {
  const store = await storeAt(({ url }) => {
    const isTop = url.pathname === "/webhdfs/v1/f";
    if (!isTop && url.pathname !== "/webhdfs/v1/f/50%25%20off%3F") return [400];
    const FileStatus = [{ pathSuffix: isTop ? "50% off?" : "a", type: isTop ? "DIRECTORY" : "FILE", length: 1 }];
    return [200, JSON.stringify({ DirectoryListing: { partialListing: { FileStatuses: { FileStatus } } } })];
  });
  await expect(namesIn(store, "")).resolves.toEqual(["50% off?/a 1"]);
});

describe("with dfs.http.policy=HTTPS_ONLY", () => {
  const POLICY = { "dfs.http.policy": "HTTPS_ONLY" };

  it.each([
    [{}, ["https://lake:9871"]],
    [{ "dfs.namenode.https-address": "0.0.0.0:50470" }, ["https://lake:50470"]],
    [{ "dfs.namenode.https-address.lake": "m:1" }, ["https://m:1"]],
    [
      {
        "dfs.ha.namenodes.lake": "a,b",
        "dfs.namenode.https-address.lake.a": "m1:1",
        "dfs.namenode.rpc-address.lake.b": "m2:8020",
      },
      ["https://m1:1", "https://m2:9871"],
    ],
  ])("finds the name nodes in %j", async (properties, nameNodes) => {
    expect(await hdfsPlaceIn("lake", "/f", configuration({ ...POLICY, ...properties }))).toMatchObject({ nameNodes });
  });

  it("sends nothing in plain text, and reports an untrusted certificate", async () => {
    const validity = { fromMs: Date.now() - 3_600_000, days: 1 };
    const authority = await createAuthority(validity);
    const { certificate: cert, key } = await createCertificate(authority, ["127.0.0.1"], validity);
    let plainRequests = 0;
    const plain = (): MockResponse => {
      plainRequests++;
      return DONE;
    };
    const location = `http://127.0.0.1:${await serveMock(createServer(), plain)}/`;
    const port = await serveMock(createTlsServer({ cert, key }), ({ method }) =>
      method === "PUT" ? [307, "", { location }] : DONE,
    );
    const store = await storeAt(plain, {}, { ...POLICY, "dfs.namenode.https-address.lake.a": `127.0.0.1:${port}` });
    await expect(store.remove("a")).rejects.toMatchObject({
      code: "CONFIG_INVALID_VALUE",
      message: expect.stringContaining("NODE_EXTRA_CA_CERTS"),
    });
    const trusted = getCACertificates();
    onTestFinished(() => setDefaultCACertificates(trusted));
    setDefaultCACertificates([authority.certificate]);
    await store.remove("a");
    await expect(store.create("a", bytesOf("x"))).rejects.toThrow("without TLS");
    expect(plainRequests).toBe(0);
  });
});

describe("the file in HADOOP_TOKEN_FILE_LOCATION", () => {
  /** Hadoop 3.3.6 encoded this token for `lake` and wrote both files, which also hold tokens of other services. */
  const TOKEN = "A2lpaQJwdxVIREZTX0RFTEVHQVRJT05fVE9LRU4MaGEtaGRmczpsYWtl";
  const WRITABLE =
    "SERUUwADDGhhLWhkZnM6bGFrZQNpaWkCcHcVSERGU19ERUxFR0FUSU9OX1RPS0VODGhhLWhkZnM6bGFrZQhrbXM6OTYwMANpaWkCcHcGa21zLWR0CGttczo5NjAwDWhhLWhkZnM6b3RoZXIDaWlpAnB3FUhERlNfREVMRUdBVElPTl9UT0tFTg1oYS1oZGZzOm90aGVyAA==";
  const PROTOBUF =
    "SERUUwGrAQo+CgxoYS1oZGZzOmxha2USLgoDaWlpEgJwdxoVSERGU19ERUxFR0FUSU9OX1RPS0VOIgxoYS1oZGZzOmxha2UKJwoIa21zOjk2MDASGwoDaWlpEgJwdxoGa21zLWR0IghrbXM6OTYwMApACg1oYS1oZGZzOm90aGVyEi8KA2lpaRICcHcaFUhERlNfREVMRUdBVElPTl9UT0tFTiINaGEtaGRmczpvdGhlcg==";
  /** A length above 127 takes two bytes. */
  const LONG_TOKEN = Buffer.from(`\x8f\xc8${"i".repeat(200)}\x02pw\x15HDFS_DELEGATION_TOKEN\x0b10.0.0.1:80`, "latin1");

  async function withTokenFile() {
    const file = join(temporaryDirectory(), "token");
    let identity: string | null = null;
    const respond = ({ url: { searchParams } }: MockRequest) => {
      identity = searchParams.get("delegation") ?? searchParams.get("user.name");
      return DONE;
    };
    const store = await storeAt(respond, { HADOOP_TOKEN_FILE_LOCATION: file, HADOOP_TOKEN: "", USER: "ann" });
    return async (content: string | Uint8Array) => {
      writeFileSync(file, content);
      await store.remove("a");
      return identity;
    };
  }

  it("is read again for each request, in each of its formats", async () => {
    const identityWith = await withTokenFile();
    expect(await identityWith("as-text\n")).toBe("as-text");
    expect(await identityWith(Buffer.from(WRITABLE, "base64"))).toBe(TOKEN);
    const long = Buffer.concat([Buffer.from("HDTS\0\x01\x01a"), LONG_TOKEN, Buffer.from([0])]);
    expect(await identityWith(long)).toBe(LONG_TOKEN.toString("base64url"));
    expect(await identityWith(Buffer.from(PROTOBUF, "base64"))).toBe(TOKEN);
    // YARN gives its containers a file without a token for HDFS where there is no Kerberos.
    expect(await identityWith("HDTS\0\0\0")).toBe("ann");
  });

  it("is named in the error when it is empty or truncated", async () => {
    const identityWith = await withTokenFile();
    for (const content of [
      "",
      Buffer.from(WRITABLE, "base64").subarray(0, 30),
      Buffer.from(PROTOBUF, "base64").subarray(0, 30),
    ])
      await expect(identityWith(content)).rejects.toMatchObject({
        code: "UNAUTHENTICATED",
        message: expect.stringContaining("HADOOP_TOKEN_FILE_LOCATION"),
      });
  });
});
