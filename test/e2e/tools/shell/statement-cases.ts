import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { VERSION } from "@ringtide/common";
import { eventually, freePort } from "@ringtide/testkit/testing";
import { describe, expect, it } from "vitest";
import { type Finished, runScript, Script } from "../../../support/scripts.ts";
import { pointsBelow, SHELL, type Shared, seriesBelow, shell } from "./shared.ts";

const COUNT = "SELECT count(t) FROM root.plant.hall";
const COUNTED = "count(root.plant.hall.t)\n1\n";

/** Runs a bash command line, which can write raw bytes as `$'\\xd6'`. SHELL is replaced by the shell under test. */
export const bash = (line: string, { port }: Shared) =>
  new Promise<Finished>((resolve, reject) => {
    const child = spawn("bash", ["-c", line.replaceAll("SHELL", `${SHELL} -p ${port} --format csv`)]);
    const [out, err]: [Buffer[], Buffer[]] = [[], []];
    child.stdout.on("data", (piece: Buffer) => out.push(piece));
    child.stderr.on("data", (piece: Buffer) => err.push(piece));
    child.on("error", reject);
    child.on("close", (code) =>
      resolve({ code, out: Buffer.concat(out).toString(), err: Buffer.concat(err).toString() }),
    );
  });

/**
 * Cases for -e and standard input. Each case has to start the shell, which is slow, so they run concurrently and each
 * checks as much as it can.
 */
export function statementCases(shared: () => Shared): void {
  const csv = (input: string | Uint8Array, ...args: string[]) => shell(shared(), ["--format", "csv", ...args], input);

  describe.concurrent("start-cli.sh -e", () => {
    const sql = "SELECT t, name FROM root.plant.hall";

    it("prints a table, and the row count, time and serving replica on standard error", async () => {
      const { code, out, err } = await shell(shared(), ["-e", sql, "--consistency", "weak"]);
      expect(code).toBe(0);
      expect(out.split("\n").slice(1, 5)).toEqual([
        "│ Time                     │ root.plant.hall.t │ root.plant.hall.name │",
        "├──────────────────────────┼───────────────────┼──────────────────────┤",
        "│ 1970-01-01T00:00:00.001Z │ 20.5              │ a                    │",
        '│ 1970-01-01T00:00:00.002Z │ null              │ b, "c"               │',
      ]);
      expect(err).toMatch(/^2 rows, [\d.]+ m?s, served by a replica that may be behind the leader\n$/);
    });

    it("runs several, also after a leading comment, and prints only CSV, with notes on standard error", async () => {
      const all = ["-e", `-- first;\n${COUNT} -- one`, "-e", sql, "-e", "select * from root.plent"];
      expect(await shell(shared(), ["--format", "csv", ...all])).toEqual({
        code: 0,
        out: `${COUNTED}Time,root.plant.hall.t,root.plant.hall.name\n1970-01-01T00:00:00.001Z,20.5,a\n1970-01-01T00:00:00.002Z,,"b, ""c"""\nTime\n`,
        err: "note: no series below root.plent, did you mean root.plant?\n",
      });
    });

    it("points at the position of a mistake", async () => {
      const { code, out, err } = await shell(shared(), ["-e", "SELECT t FORM root.plant.hall"]);
      expect({ code, out }).toEqual({ code: 1, out: "" });
      expect(err).toMatch(/^SQL_SYNTAX: line 1:10: expected .*\nSELECT t FORM root\.plant\.hall\n {9}\^\^\^\^\n$/);
    });

    it("reports invalid flags and an unreachable address, and prints its version", async () => {
      const unused = await freePort();
      const [wrong, nobody, version] = await Promise.all([
        runScript("start-cli.sh", ["-p", `${unused}`, "--format", "xml"]),
        runScript("start-cli.sh", ["-p", `${unused}`, "-e", sql]),
        runScript("start-cli.sh", ["--version"]),
      ]);
      expect(wrong).toMatchObject({ code: 1, out: "" });
      expect(nobody.code).toBe(1);
      expect(nobody.err).toMatch(
        new RegExp(`^NET_UNREACHABLE: cannot connect to 127\\.0\\.0\\.1:${unused}: check that the node is running`),
      );
      expect(version).toEqual({ code: 0, out: `${VERSION}\n`, err: "" });
    });
  });

  describe.concurrent("statements from standard input", () => {
    it("all run without confirmation, and the last needs no semicolon", async () => {
      const { session } = shared();
      for (const device of ["a", "b"]) await session.execute(`INSERT INTO root.old.${device}(time, x) VALUES (1, 1)`);
      // The input has a byte order mark and CRLF line endings.
      const input = `\ufeff-- three;\r\nDELETE FROM root.old;\r\n${COUNT};\r\n${COUNT}`;
      const err = expect.stringMatching(/^note: to undo this, run UNDO DELETION \d+\n$/);
      expect(await csv(input)).toEqual({ code: 0, out: COUNTED + COUNTED, err });
      expect(await pointsBelow(shared(), "root.old")).toBe(0);
    });

    it("stop at the first error with exit code 1", async () => {
      const { code, out, err } = await csv(`${COUNT};\nnonsense;\n${COUNT};\n`);
      expect({ code, out }).toEqual({ code: 1, out: COUNTED });
      expect(err).toMatch(/^SQL_SYNTAX: (.*\n)+stopped at statement 2; use --continue to continue after errors\n$/);
    });

    it("continue after errors with --continue, still exit with 1, and report the line and column", async () => {
      const file = `${COUNT};\n/* two\n lines */ ${COUNT}; SELECT a\n  FORM root.x;\nSELECT a FROM root.none;\n\nSELECT b FORM root.x;`;
      const { code, out, err } = await csv(file, "--continue");
      expect({ code, out }).toEqual({ code: 1, out: COUNTED + COUNTED });
      const [first, , , second, third, ...rest] = err.split("\n");
      expect(first).toMatch(/^SQL_SYNTAX: line 4:3: /);
      expect(second).toMatch(/^PATH_NOT_FOUND: line 5: /);
      expect(third).toMatch(/^SQL_SYNTAX: line 7:10: /);
      expect(rest).toEqual(["SELECT b FORM root.x", "         ^^^^", "3 of 5 statements failed", ""]);
    });

    it("end with exit code 130 on SIGINT, even while waiting for input", async ({ onTestFinished }) => {
      const script = new Script("start-cli.sh", ["-p", shared().port, "--format", "json"]);
      onTestFinished(() => script.end());
      script.child.stdin?.write("SELECT t, name FROM root.plant.hall;\n");
      await eventually("the first answer", async () => script.out.split("\n").length === 3);
      expect(script.out.split("\n", 2).map((line) => JSON.parse(line) as unknown)).toEqual([
        { Time: 1, "root.plant.hall.t": 20.5, "root.plant.hall.name": "a" },
        { Time: 2, "root.plant.hall.t": null, "root.plant.hall.name": 'b, "c"' },
      ]);
      script.child.kill("SIGINT");
      expect(await script.finished()).toMatchObject({ code: 130, err: "" });
    });
  });

  describe.concurrent("statements that are not UTF-8", () => {
    /** The GBK bytes of 温度 and 湿度. Read as UTF-8, both would become the same replacement characters. */
    const gbk = (sql: string) =>
      Buffer.from(sql.replaceAll("温度", "\xce\xc2\xb6\xc8").replaceAll("湿度", "\xca\xaa\xb6\xc8"), "latin1");
    const insert = (device: string) =>
      `INSERT INTO ${device}(time, 温度) VALUES (1, 20);\nINSERT INTO ${device}(time, 湿度) VALUES (1, 60);\n`;

    it("are decoded with --encoding, from a pipe, a file and -e", async () => {
      expect(await csv(gbk(insert("root.enc.pipe")), "--encoding", "gbk")).toEqual({ code: 0, out: "", err: "" });
      const file = `${shared().directory}/gbk.sql`;
      writeFileSync(file, gbk(insert("root.enc.file")));
      const typed = String.raw`SHELL --encoding gbk -e $'INSERT INTO root.enc.typed(time, \xce\xc2\xb6\xc8, \xca\xaa\xb6\xc8) VALUES (1, 20, 60)'`;
      const both = await bash(`SHELL --encoding gbk < '${file}' && ${typed}`, shared());
      expect(both).toEqual({ code: 0, out: "", err: "" });
      for (const device of ["pipe", "file", "typed"])
        expect(await seriesBelow(shared(), `root.enc.${device}`)).toEqual([
          `root.enc.${device}.温度`,
          `root.enc.${device}.湿度`,
        ]);
    });

    it("are rejected without --encoding, with the position, after the earlier statements have run", async () => {
      const before = Buffer.from("INSERT INTO root.bad(time, a) VALUES (1, 1);\n");
      const { code, err } = await csv(Buffer.concat([before, gbk(insert("root.bad"))]));
      expect(code).toBe(1);
      expect(err).toBe(
        "SQL_SYNTAX: line 2: byte 28 of the line (0xCE, byte 73 of the input) is not valid UTF-8: specify the encoding with --encoding, for example --encoding gbk or --encoding latin1\n",
      );
      const typed = await bash(String.raw`SHELL -e $'INSERT INTO root.bad(time, gr\xf6\xdfe) VALUES (1, 1)'`, shared());
      expect(typed.code).toBe(1);
      expect(typed.err).toContain("line 1: byte 30 of the line (0xF6, ");
      expect(await seriesBelow(shared(), "root.bad")).toEqual(["root.bad.a"]);
    });

    it("are recognized by their byte order mark, and keep a literal replacement character", async () => {
      const sql = "INSERT INTO root.bom(time, größe) VALUES (1, 'a\ufffdb');\r\n".repeat(3);
      expect(await csv(Buffer.from(`\ufeff${sql}`, "utf16le"))).toEqual({ code: 0, out: "", err: "" });
      const { out } = await bash("SHELL -e $'SELECT größe FROM root.bom WHERE größe = \"a\ufffdb\"'", shared());
      expect(out).toBe("Time,root.bom.größe\n1970-01-01T00:00:00.001Z,a\ufffdb\n");
    });
  });
}
