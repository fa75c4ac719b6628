import { expect, it } from "vitest";
import { destinationUrl, requireAllowedDestination, withStore } from "../src/index.ts";

it.each([
  ["file:///lake/", "file:///lake"],
  ["file:///lake/a/../../etc", "file:///etc"],
  ["file:///lake/%2e%2e/etc", "file:///etc"],
  ["s3://bucket//a/./b/", "s3://bucket/a/b"],
  ["s3://bucket/a/../b", "s3://bucket/b"],
  ["hdfs://name:8020/my lake", "hdfs://name:8020/my%20lake"],
])("normalizes %s", (given, url) => {
  expect([destinationUrl(given), destinationUrl(url)]).toEqual([url, url]);
});

it.each(["lake", "ftp://host/a", "file://host/a", "s3:///a", "s3://b/a%2F..", "s3://b/100%", "s3://b/a%0Ab", "s3:b"])(
  "refuses %s",
  (given) => expect(() => destinationUrl(given)).toThrow(expect.objectContaining({ code: "EXPORT_REFUSED" })),
);

it.each(["s3://key:hunter2@b/a", "s3://key:hun/hunter2@b/a", "s3://hunter2@b", "hdfs://h/a?delegation=hunter2"])(
  "refuses %s without repeating the secret",
  (given) => {
    expect(() => destinationUrl(given)).toThrow("user, password, key");
    expect(() => destinationUrl(given)).not.toThrow("hunter2");
  },
);

it("puts a bare path into the default store", () => {
  expect(withStore("/a b/100%", "file://")).toBe("file:///a%20b/100%25");
  expect(["/a", "hdfs:///a", "s3://b"].map((place) => withStore(place, "hdfs://nn"))).toEqual([
    "hdfs://nn/a",
    "hdfs://nn/a",
    "s3://b",
  ]);
});

it("takes a path with a drive letter as a directory, whatever the default store", () => {
  const [lake = "", ...others] = ["C:\\my lake", "c:/my lake/", "file:///C:/my%20lake", "C:\\x\\..\\my lake"].map(
    (place) => destinationUrl(withStore(place, "hdfs://nn")),
  );
  expect([lake, ...others]).toEqual(Array(4).fill("file:///C%3A/my%20lake"));
  const outside = destinationUrl(withStore("C:\\my lake\\..\\Windows", "file://"));
  expect(() => requireAllowedDestination(outside, [lake])).toThrow("outside the SyncTool's allowed destinations");
});

it("allows a destination and the paths below it, but not its siblings", () => {
  const allowed = ["file:///lake", "s3://bucket"];
  for (const place of ["file:///lake", "file:///lake/a", "s3://bucket/a"]) requireAllowedDestination(place, allowed);
  for (const place of ["file:///lake2", "file://", "s3://bucket2"])
    expect(() => requireAllowedDestination(place, allowed)).toThrow("outside the SyncTool's allowed destinations");
});
