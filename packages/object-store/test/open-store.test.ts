import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createDisk, holdingClock, systemRandom } from "@ringtide/common/node";
import { afterAll, expect, it } from "vitest";
import { hdfsPlaceIn } from "../src/hadoop-conf.ts";
import { openStore } from "../src/index.ts";
import { credentialsIn, placeIn } from "../src/s3-environment.ts";

const directory = mkdtempSync(join(tmpdir(), "ringtide-store-"));
// With its own HOME, the test does not read the profiles of whoever runs it.
const ports = { disk: createDisk(), clock: holdingClock, random: systemRandom, environment: { HOME: directory } };
afterAll(() => rmSync(directory, { recursive: true }));

it("opens directories and buckets", async () => {
  const places = {
    "/srv/archive/": "file:///srv/archive",
    "file:///srv/an%20archive/": "file:///srv/an%20archive",
    "s3://bucket": "s3://bucket",
    "s3://bucket/plant/a/": "s3://bucket/plant/a",
    "hdfs://host:8020/plant/": "hdfs://host/plant",
  };
  for (const [place, url] of Object.entries(places)) expect((await openStore(place, ports)).url, place).toBe(url);
});

it("rejects invalid locations, and never echoes a password", async () => {
  const wrong = {
    "s3://key:secret@bucket/x": "s3://…@bucket/x must not contain a user or password",
    "s3://bucket/x?versionId=1": "must not contain a query or fragment",
    "ftp://host/x": "has an unsupported scheme: use file:///path",
    "file://host/x": "must not contain a host",
    "hdfs:///plant": "has no host",
    "hdfs://host/lake/%252e%252e/other": "has %, ? or #",
    "hdfs://host/lake/a%3Fb": "has %, ? or #",
    "s3://bucket/a b/../c%2f..": "invalid object name",
  };
  for (const [place, message] of Object.entries(wrong)) {
    const error: unknown = await openStore(place, ports).catch((refusal: unknown) => refusal);
    expect(String(error), place).toContain(message);
    expect(String(error)).not.toContain("secret");
  }
});

it("reads region, endpoint and credentials from the standard AWS sources", async () => {
  const files = {
    AWS_CONFIG_FILE: join(directory, "config"),
    AWS_SHARED_CREDENTIALS_FILE: join(directory, "credentials"),
  };
  await expect(credentialsIn(files)).rejects.toThrow("set AWS_ACCESS_KEY_ID");
  expect(await placeIn("b", "", files)).toMatchObject({ endpoint: "https://s3.us-east-1.amazonaws.com" });

  writeFileSync(
    files.AWS_CONFIG_FILE,
    "\uFEFF[default]\r\nregion = eu-north-1\r\n[profile site]\nendpoint_url = http://store:9000/\n",
  );
  writeFileSync(files.AWS_SHARED_CREDENTIALS_FILE, "[site]\naws_access_key_id=id\naws_secret_access_key = a+b/c=\n");
  expect(await placeIn("b", "", files)).toMatchObject({ region: "eu-north-1" });
  const site = { ...files, AWS_PROFILE: "site" };
  expect(await placeIn("b", "", site)).toMatchObject({ endpoint: "http://store:9000", region: "us-east-1" });
  expect(await credentialsIn(site)).toEqual({ accessKeyId: "id", secretAccessKey: "a+b/c=" });
  const keys = { AWS_ACCESS_KEY_ID: "other", AWS_SECRET_ACCESS_KEY: "x" };
  expect(await credentialsIn({ ...site, ...keys })).toEqual({ accessKeyId: "other", secretAccessKey: "x" });
  await expect(credentialsIn({ ...files, AWS_PROFILE: "no" })).rejects.toThrow("there is no profile no");
});

it("finds the name nodes of a service in the Hadoop configuration", async () => {
  const property = (name: string, value: string) =>
    `<property><name>${name}</name>\n <value>${value}</value></property>`;
  const site = (...properties: string[]) =>
    `<?xml version="1.0"?><configuration>${properties.join("")}</configuration>`;
  writeFileSync(join(directory, "core-site.xml"), site(property("fs.defaultFS", "hdfs://lake")));
  const addresses = [
    property("dfs.namenode.http-address.lake.a", "m1:9870"),
    property("dfs.namenode.http-address.lake.b", "m2:50070"),
  ];
  const old = `<!-- ${property("dfs.ha.namenodes.lake", "old")} -->`;
  writeFileSync(join(directory, "hdfs-site.xml"), site(property("dfs.ha.namenodes.lake", "a, b"), ...addresses, old));
  const environment = { HADOOP_CONF_DIR: directory };
  const nameNodes = ["http://m1:9870", "http://m2:50070"];
  expect(await hdfsPlaceIn("", "/x", environment)).toEqual({ name: "hdfs://lake", nameNodes, folder: "/x" });
  expect(await hdfsPlaceIn("other", "/x", environment)).toMatchObject({ nameNodes: ["http://other:9870"] });
  await expect(hdfsPlaceIn("", "/x", { HADOOP_CONF_DIR: "/none" })).rejects.toThrow("HADOOP_CONF_DIR: ENOENT");
});
