import { asDiskError } from "@ringtide/common/node";
import { expect, it } from "vitest";
import { kvError } from "../src/node/kv-errors.ts";

it("distinguishes missing permission from a failing disk, and names user, operation and file", () => {
  const failed = (code: string) =>
    asDiskError(Object.assign(new Error(code), { code, syscall: "open", path: "/data/x" }));
  for (const errno of ["EACCES", "EPERM"]) {
    const { code, message } = failed(errno);
    expect(code).toBe("DISK_DENIED");
    expect(message).toMatch(
      new RegExp(`^open of /data/x failed: .*uid ${process.getuid?.()}\\)? has no permission \\(${errno}\\)$`),
    );
  }
  expect(failed("EROFS")).toMatchObject({
    code: "DISK_DENIED",
    message: "open of /data/x failed: the file system is mounted read-only (EROFS)",
  });
  expect(failed("EIO")).toMatchObject({ code: "DISK_IO", message: "open of /data/x failed: EIO" });
  expect(asDiskError(new Error("other")).code).toBe("INTERNAL");
});

it("does the same for the key-value store, which has only the system's text", async () => {
  const failed = (text: string) =>
    kvError(
      "/data/kv",
      "open",
      Object.assign(new Error(`IO error: /data/kv/LOCK: ${text}`), { code: "LEVEL_IO_ERROR" }),
    );
  expect(await failed("Permission denied")).toMatchObject({ code: "DISK_DENIED" });
  expect(await failed("Read-only file system")).toMatchObject({ code: "DISK_DENIED" });
  expect(await failed("Input/output error")).toMatchObject({ code: "DISK_IO" });
});
