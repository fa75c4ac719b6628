import { createHash } from "node:crypto";
import { createServer } from "node:http";
import { expect, it } from "vitest";
import { readWhole, requireConditions } from "../src/index.ts";
import { bytesOf, fastClock, type MockRequest, type MockResponse, namesIn, s3, serveMock } from "./support.ts";

const MIB = 1024 * 1024;

const storeAt = async (respond: (request: MockRequest) => MockResponse) =>
  s3(await serveMock(createServer(), respond), "f", { clock: fastClock });
const error = (status: number, code: string): MockResponse => [status, `<Error><Code>${code}</Code></Error>`];

it("sends Content-MD5 with each object and part, as a bucket with Object Lock requires", async () => {
  const sizes: number[] = [];
  const store = await storeAt(({ method, headers, body }) => {
    if (method !== "PUT") return [200, "<UploadId>1</UploadId>"];
    if (headers["content-md5"] !== createHash("md5").update(body).digest("base64")) return error(400, "InvalidRequest");
    sizes.push(body.length);
    return [200];
  });
  await expect(store.create("a", bytesOf("abc"))).resolves.toBe(true);
  for (const sizeBytes of [0, 8 * MIB + 1])
    await store.put("b", { sizeBytes, read: async (_, length) => new Uint8Array(length) });
  expect(sizes).toEqual([3, 0, 8 * MIB, 1]);
});

it("does not list the empty objects that consoles and Hadoop make for folders", async () => {
  const objects = { "f/": 0, "f/root.a/": 0, "f/root.a_%24folder%24": 0, "f/root.a/empty": 0, "f/odd/": 5 };
  const contents = Object.entries(objects).map(
    ([key, size]) => `<Contents><Key>${key}</Key><Size>${size}</Size></Contents>`,
  );
  expect(await namesIn(await storeAt(() => [200, contents.join("")]), "")).toEqual(["odd/ 5", "root.a/empty 0"]);
});

it("does not retry what the server has not implemented, and names the missing feature", async () => {
  let requests = 0;
  const store = await storeAt(() => {
    requests++;
    return error(501, "NotImplemented");
  });
  await expect(requireConditions(store, "id")).rejects.toMatchObject({
    code: "UNSUPPORTED",
    message: expect.stringContaining("If-None-Match"),
  });
  expect(requests).toBe(1);
});

it("reads an object of more than 64 MiB", async () => {
  const store = await storeAt(() => [206, new Uint8Array(64 * MIB + 1)]);
  await expect(readWhole(store, "a", 256 * MIB).then((bytes) => bytes?.length)).resolves.toBe(64 * MIB + 1);
});

it("reads the right bytes from a server that ignores Range", async () => {
  const store = await storeAt(() => [200, "0123456789"]);
  expect(await store.read("a", 4, 2)).toEqual(bytesOf("45"));
});
