import { connect, createServer } from "node:net";
import { freePort } from "@ringtide/testkit/testing";
import { afterAll, describe, expect, it } from "vitest";
import { HdfsStore } from "../src/hdfs-store.ts";
import { S3Store } from "../src/s3-store.ts";
import { Hdfs } from "./hdfs.ts";
import { Minio } from "./minio.ts";

import { describeStore } from "./store-contract.ts";
import { bytesOf, listening, ports, s3 } from "./support.ts";

const minio = await Minio.start();
const hdfs = await Hdfs.start();
afterAll(async () => {
  await minio?.end();
  await hdfs?.end();
});

if (minio !== undefined) describeStore("S3", () => s3(minio.port, "a/folder", { credentials: minio.credentials }));

if (hdfs !== undefined) {
  const down = `http://127.0.0.1:${await freePort()}`;
  const place = { name: "hdfs://service", nameNodes: [down, hdfs.nameNode], folder: "/a/folder" };
  describeStore("HDFS", () => new HdfsStore(place, { ...ports, identity: async () => ({ "user.name": "tester" }) }));
}

describe.runIf(minio !== undefined)("S3", () => {
  it("recognizes its own object after a lost response", async () => {
    // A proxy that closes the connection instead of forwarding the first response.
    let isFirst = true;
    const link = createServer((near) => {
      const far = connect(minio?.port ?? 0, "127.0.0.1");
      near.on("error", () => far.destroy());
      far.on("close", () => near.destroy());
      near.pipe(far).on("data", (bytes) => {
        if (!isFirst) near.write(bytes);
        else near.destroy();
        isFirst = false;
      });
    });
    const store = s3(await listening(link), "lost", { credentials: minio?.credentials });
    expect(await store.create("log/1", bytesOf("mine"))).toBe(true);
    expect(isFirst).toBe(false);
    isFirst = true;
    expect(await store.create("log/1", bytesOf("another's"))).toBe(false);
    link.close();
  });

  it("says what to do about a wrong key and a missing bucket", async () => {
    const place = { endpoint: `http://127.0.0.1:${minio?.port}`, region: "us-east-1", bucket: "bucket", folder: "" };
    const keys = { accessKeyId: "nobody", secretAccessKey: "x" };
    const stranger = new S3Store(place, { ...ports, credentials: () => Promise.resolve(keys) });
    await expect(stranger.read("a", 0, 1)).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
    const credentials = () => Promise.resolve(minio?.credentials ?? keys);
    const lost = new S3Store({ ...place, bucket: "no-bucket" }, { ...ports, credentials });
    await expect(lost.read("a", 0, 1)).rejects.toThrow("Create the bucket first");
  });
});
