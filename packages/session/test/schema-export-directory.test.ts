import { expect, it } from "vitest";
import { confinedDirectory } from "../src/schema-export/directory.ts";

it.each([
  ["/data/out", "a/../b", "/data/out/b"],
  ["/data/out", "/data/out/a", "/data/out/a"],
  ["/data/out", "..\\nul", "/data/out/..\\nul"],
  ["C:/data/out", "a\\b", "C:/data/out/a/b"],
  ["C:/data/out", "c:\\data\\out\\a", "C:/data/out/a"],
  ["C:/data/out", ".", "C:/data/out"],
  ["//nas/out", "a", "//nas/out/a"],
])("below %s, EXPORT SCHEMA '%s' writes to %s", (allowed, given, directory) => {
  expect(confinedDirectory(given, allowed)).toBe(directory);
});

it.each(["..\\x", "a\\..\\..\\x", "../x", "D:\\data\\out", "\\data\\out", "\\\\nas\\data\\out", "C:\\data\\out2"])(
  "on Windows, EXPORT SCHEMA '%s' cannot leave its directory",
  (given) => {
    expect(() => confinedDirectory(given, "C:/data/out")).toThrow(expect.objectContaining({ code: "NO_PERMISSION" }));
  },
);

it.each(["12:30", "D:x", "a/NUL", "con.txt", "a./b", ".. ", "what?"])("Windows does not allow '%s'", (given) => {
  expect(() => confinedDirectory(given, "C:/data/out")).toThrow("Windows does not allow the directory name");
});
