import { mkdtempSync, rmSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { wrapDisk } from "@ringtide/common";
import { asDiskError } from "@ringtide/common/node";
import { freePort } from "@ringtide/testkit/testing";
import { afterAll, expect, it } from "vitest";
import { DiskStore } from "../src/disk-store.ts";
import { requireConditions } from "../src/index.ts";
import { describeStore } from "./store-contract.ts";
import { fastClock, listening, namesIn, ports, s3 } from "./support.ts";

const directory = mkdtempSync(join(tmpdir(), "ringtide-store-"));
afterAll(() => rmSync(directory, { recursive: true }));

describeStore("a folder", () => new DiskStore(join(directory, "made/when needed"), ports));

it("refuses a store that overwrites objects that should be created only if absent", async () => {
  const server = createHttpServer((request, response) => request.resume().on("end", () => response.end()));
  const port = await listening(server);
  await expect(requireConditions(s3(port, ""), "id")).rejects.toMatchObject({ code: "UNSUPPORTED" });
  server.close();
});

it("lists more objects than fit in one S3 response", async () => {
  const asked: (string | null)[] = [];
  const server = createHttpServer((request, response) => {
    const token = new URL(request.url ?? "", "http://host").searchParams.get("continuation-token");
    asked.push(token);
    const more = token === null ? "<NextContinuationToken>a&amp;b+/=</NextContinuationToken>" : "";
    const contents = `<Contents><Key>f/month%3D${asked.length}</Key><Size>${asked.length}</Size></Contents>`;
    response.end(`<ListBucketResult>${contents}${more}</ListBucketResult>`);
  });
  expect(await namesIn(s3(await listening(server), "f"), "")).toEqual(["month=1 1", "month=2 2"]);
  expect(asked).toEqual([null, "a&b+/="]);
  server.close();
});

it("reports which request got no response, and why", async () => {
  const port = await freePort();
  await expect(s3(port, "", { clock: fastClock }).read("a", 0, 1)).rejects.toMatchObject({
    code: "NET_UNREACHABLE",
    message: `GET s3://bucket/a: connect ECONNREFUSED 127.0.0.1:${port}`,
  });
});

it.each(["EPERM", "ENOTSUP", "ENOSYS"])(
  "rejects a directory whose file system fails hard links with %s",
  async (code) => {
    const failure = (path: string) => asDiskError(Object.assign(new Error(code), { code, syscall: "link", path }));
    expect(failure("/data/a").message).toContain("hard links");
    const disk = wrapDisk(ports.disk, { link: (path) => Promise.reject(failure(path)) });
    const store = new DiskStore(join(directory, code), { ...ports, disk });
    await expect(requireConditions(store, "id")).rejects.toMatchObject({
      code: "UNSUPPORTED",
      message: expect.stringMatching(/without hard links.*exFAT/),
    });
    expect(await namesIn(store, "")).toEqual([]);
  },
);
