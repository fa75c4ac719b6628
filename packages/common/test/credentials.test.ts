import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RingtideError } from "@ringtide/common";
import { explainRefusal, readCredentials, readPasswordFile, withPasswordFlag } from "@ringtide/common/node";
import { describe, expect, it, onTestFinished } from "vitest";

function passwordFile(text: string, mode = 0o600): string {
  const directory = mkdtempSync(join(tmpdir(), "ringtide password-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "file");
  writeFileSync(path, text);
  chmodSync(path, mode);
  return path;
}

describe("credentials", () => {
  const environment = { RINGTIDE_USER: "ann", RINGTIDE_PASSWORD: "a" };

  it("is said by flags before the environment", async () => {
    expect(await readCredentials({}, {})).toBeUndefined();
    expect(await readCredentials({}, environment)).toEqual({ user: "ann", password: "a" });
    expect(await readCredentials({ password: "b" }, environment)).toEqual({ user: "ann", password: "b" });
    expect(await readCredentials({ user: "ben", password: "" }, environment)).toEqual({ user: "ben", password: "" });
    const file = passwordFile(" from a file \r\nand more\n");
    expect(await readCredentials({ user: "ben", passwordFile: file }, environment)).toEqual({
      user: "ben",
      password: " from a file ",
    });
  });

  it("is root when there is only a password, as in IoTDB's tools", async () => {
    expect(await readCredentials({ password: "b" }, {})).toEqual({ user: "root", password: "b" });
    expect(await readCredentials({}, { RINGTIDE_PASSWORD: "b" })).toEqual({ user: "root", password: "b" });
  });

  it("is refused with two passwords", async () => {
    const both = readCredentials({ password: "b", passwordFile: "f" }, {});
    await expect(both).rejects.toMatchObject({ code: "CONFIG_CONFLICT" });
  });
});

describe("a password file", () => {
  it("is refused when others may read it", () => {
    for (const mode of [0o640, 0o604, 0o620])
      expect(() => readPasswordFile(passwordFile("x\n", mode))).toThrow(
        /password file .* is accessible to other users: restrict it with chmod 600/,
      );
  });

  it("may begin with the mark that editors of Windows write", () => {
    expect(readPasswordFile(passwordFile("\ufeffa password\r\n", 0o600))).toBe("a password");
  });

  it("is named when it cannot be read", () => {
    expect(() => readPasswordFile("/nowhere/file")).toThrow(/\/nowhere\/file failed: ENOENT/);
    expect(() => readPasswordFile(tmpdir())).toThrow(RingtideError);
  });
});

it("takes -pw as IoTDB's tools do, whatever the password looks like", () => {
  expect(withPasswordFlag(["-p", "1", "-pw", "--x", "status"])).toEqual(["-p", "1", "--password=--x", "status"]);
});

it("explains how to specify a missing user, and leaves other errors unchanged", () => {
  const refusal = new RingtideError("UNAUTHENTICATED", "wrong");
  expect(explainRefusal(refusal, undefined)).toMatchObject({
    code: "UNAUTHENTICATED",
    message: expect.stringContaining("-u NAME"),
  });
  expect(explainRefusal(refusal, { user: "ann", password: "a" })).toBe(refusal);
  const other = new RingtideError("NET_TIMEOUT", "late");
  expect(explainRefusal(other, undefined)).toBe(other);
});
