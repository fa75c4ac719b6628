import { parentDirectory } from "@ringtide/common";
import { absolutePath, allowedFileName, fileUrlOf, pathOfFileUrl, requireLocalDirectory } from "@ringtide/common/node";
import { expect, it } from "vitest";

it.each([
  ["data", "C:\\ringtide", "C:/ringtide/data"],
  ["..\\a b\\", "c:\\ringtide\\bin", "C:/ringtide/a b"],
  ["backups#2", "C:\\", "C:/backups#2"],
  ["d:/data/", "C:\\ringtide", "D:/data"],
  ["\\data", "D:\\ringtide", "D:/data"],
  ["\\\\nas\\share\\data", "C:\\", "//nas/share/data"],
])("on Windows, %s in %s is %s, also as a URL", (path, base, absolute) => {
  expect(absolutePath(path, base, "windows")).toBe(absolute);
  expect(pathOfFileUrl(fileUrlOf(absolute), "windows")).toBe(absolute);
});

it("keeps backslashes and colons in names on other platforms", () => {
  expect(absolutePath("C:\\a", "/home", "linux")).toBe("/home/C:\\a");
  expect(allowedFileName("::1-8848", "unix")).toBe("::1-8848");
  expect(fileUrlOf("/a b")).toBe("file:///a%20b");
  expect(pathOfFileUrl("file:///a%20b//", "linux")).toBe("/a b");
});

it("reads the canonical URL of an export's destination on Windows, and asks for a missing drive letter", () => {
  expect(pathOfFileUrl("file:///C%3A/my%20lake", "windows")).toBe("C:/my lake");
  expect(pathOfFileUrl("file:///D%3A", "windows")).toBe("D:/");
  expect(() => pathOfFileUrl("file:///var/lib/lake", "windows")).toThrow("has no drive letter");
});

it.each([
  ["/a/b", ["/a", "/", "/"]],
  ["a/b", ["a", ".", "."]],
  ["C:/a/b", ["C:/a", "C:/", "C:/"]],
  ["//nas/share/a/b", ["//nas/share/a", "//nas/share/", "//nas/share/"]],
])("the parents of %s end at its root", (path, parents) => {
  expect([
    parentDirectory(path),
    parentDirectory(parentDirectory(path)),
    parentDirectory(parentDirectory(parentDirectory(path))),
  ]).toEqual(parents);
});

it("refuses a network share and the root of a drive as a data directory on Windows", () => {
  expect(() => requireLocalDirectory("//nas/share/data", "log_dir", "windows")).toThrow(/UNC path.*set log_dir/);
  expect(() => requireLocalDirectory("D:/", "data_dirs", "windows")).toThrow("such as D:/ringtide");
  expect(() => requireLocalDirectory("D:/ringtide", "data_dirs", "windows")).not.toThrow();
});

it("changes only the file names that Windows forbids", () => {
  const names = ["node1.example.com", "console", "::1-8848", "aux.example.com", "NUL", "host."];
  expect(names.map((name) => allowedFileName(name, "windows"))).toEqual([
    "node1.example.com",
    "console",
    "___1-8848",
    "_aux.example.com",
    "_NUL",
    "_host_",
  ]);
});
