import { readFileSync, statSync, writeFileSync } from "node:fs";
import { eventually } from "@ringtide/testkit/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { hasTerminal, Terminal } from "../../../support/terminal.ts";
import { LONG_ROWS, pointsBelow, SHELL, type Shared, seriesBelow } from "./shared.ts";

const CTRL_C = "\u0003";
const CTRL_D = "\u0004";
const UP = "\u001b[A";
const PROMPT = "ringtide> ";
const MORE = "-> ";

/** Encodes text as a terminal sends a paste: in bracketed paste markers, with carriage returns as line endings. */
const pasted = (text: string) => `\u001b[200~${text.replaceAll("\n", "\r")}\u001b[201~`;

/** Most cases share one session. Each leaves an empty prompt. */
export function terminalCases(shared: () => Shared): void {
  if (!hasTerminal)
    console.warn("SKIPPED: the shell at a terminal; neither script(1) of util-linux nor python3 is here");

  describe.skipIf(!hasTerminal)("the shell at a terminal", () => {
    let terminal: Terminal;
    let pager = "";

    beforeAll(async () => {
      const { port, directory: home } = shared();
      pager = `${home}/pager.sh`;
      writeFileSync(pager, "cat");
      const env = { PAGER: `sh '${pager}'`, LANG: "C.UTF-8", LC_ALL: "" };
      terminal = new Terminal(`${SHELL} -p ${port} -u root -pw root`, { columns: 100, rows: 24, home, env });
      await terminal.sees("cluster default. Type help");
      await terminal.sees(PROMPT);
    });

    afterAll(() => terminal.end());

    /** Types a line. Returns the output until the next prompt, without the line itself. */
    const answerTo = async (line: string) => {
      terminal.type(`${line}\r`);
      await terminal.sees(line);
      return terminal.sees(PROMPT);
    };

    it("runs multi-line statements, and shows its help", async () => {
      terminal.type("SELECT name\r");
      await terminal.sees(MORE);
      terminal.type("FROM root.plant.hall;\r");
      const answer = await terminal.sees(PROMPT);
      expect(answer).toContain("root.plant.hall\r\n┌");
      expect(answer).toContain("│ 1970-01-01T00:00:00.001Z │ a");
      expect(answer).toMatch(/2 rows, [\d.]+ m?s/);
      expect(await answerTo("help")).toContain("Tab completes");
    });

    it("completes keywords and paths, also on continuation lines", async () => {
      terminal.type("SEL\t");
      await terminal.sees("SELECT ");
      terminal.type("name FROM root.pl\t");
      await terminal.sees("root.plant");
      terminal.type(".ha\t");
      await terminal.sees("hall");
      terminal.type("\r");
      await terminal.sees(MORE);
      terminal.type("LIM\t");
      await terminal.sees("LIMIT ");
      terminal.type("1;\r");
      await terminal.sees("1 row, ");
      await terminal.sees(PROMPT);
      terminal.type("\\d root.pl\t");
      await terminal.sees("root.plant");
      terminal.type("\r");
      await terminal.sees(PROMPT);
    });

    it("imports and exports CSV files, and stays open after their errors", async () => {
      const { directory, session } = shared();
      writeFileSync(`${directory}/meter.csv`, "Date;kWh\n03/04/2026;1,5\n");
      const command = "\\import ~/meter.csv INTO root.csv.meter";
      expect(await answerTo(command)).toContain("CSV_AMBIGUOUS");
      expect(await answerTo(`${command} --days`)).toContain("Unknown argument: days");
      expect(await answerTo(`${command} --dates dmy`)).toContain("imported 1 row");
      expect(await answerTo("\\export '~/the rows.csv' SELECT * FROM root.csv.meter")).toContain("1 row, ");
      expect(readFileSync(`${directory}/the rows.csv`, "utf8")).toBe(
        "Time,root.csv.meter.kWh(DOUBLE)\n2026-04-03T00:00:00.000Z,1.5\n",
      );
      expect(await answerTo("\\export x.csv DELETE STORAGE GROUP root.csv")).toContain("cannot be exported");
      expect(await answerTo("\\export SELECT * FROM root")).toContain("usage: \\export FILE SELECT");
      await session.execute("DELETE STORAGE GROUP root.csv");
    });

    it("has backslash commands that list databases, devices and series", async () => {
      expect(await answerTo("\\l")).toMatch(/│ Database +│.*│ root\.plant +│/s);
      expect(await answerTo("\\d")).toMatch(/│ devices +│.*│ root\.plant\.hall +│/s);
      expect(await answerTo("\\dd root.long")).not.toContain("root.plant");
      const series = await answerTo("\\d root.plant.hall;");
      expect(series).toMatch(/root\.plant\.hall\r\n┌.*│ name +│ TEXT +│\r\n│ t +│ DOUBLE │/s);
      expect(await answerTo("\\?")).toContain("\\plot [SELECT");
      expect(await answerTo("\\x")).toContain("unknown command \\x; type \\? for help");
    });

    it("plots series", async () => {
      expect(await answerTo("\\plot SELECT s FROM root.long.sines")).toMatch(
        /root\.long\.sines\.s\r\n +1\.00 ┤.*-1\.00 ┤.*└[─┬]+\r\n.*1970-01-01T00:00:00\.000Z to 1970-01-01T00:16:39\.999Z\r\n1000000 rows/s,
      );
      expect(await answerTo("\\plot SELECT t FROM root.plant.hall")).toContain("20.5 ┤");
      expect(await answerTo("\\plot")).toContain("20.5 ┤");
      await answerTo("SELECT t INTO root.plant.hall(none) FROM root.plant.hall WHERE time < 0;");
      expect(await answerTo("\\plot SELECT t + 1 INTO root.plant.hall(t) FROM root.plant.hall")).toContain(
        "does not run SELECT INTO",
      );
      expect(await answerTo("\\plot")).toContain("20.5 ┤");
      expect(await answerTo("\\plot SHOW DEVICES")).toContain("SQL_SEMANTIC: ");
    });

    it("discards the current input on Ctrl-C", async () => {
      terminal.type("SELECT nonsense\rand more\u001b[D\u001b[D");
      await terminal.sees(MORE);
      terminal.type(CTRL_C);
      await terminal.sees("^C");
      await terminal.sees(PROMPT);
      expect(await answerTo("SELECT count(name) FROM root.plant.hall;")).toMatch(/^(?!.*SQL_).*1 row, /s);
    });

    it("cancels a long statement on Ctrl-C, and runs the next", async () => {
      expect(await answerTo("\\pager off")).toContain("the pager is off");
      terminal.type("SELECT s FROM root.long.sines;\r");
      await terminal.sees("│ 1970-01-01T00:00:00.999Z");
      terminal.type(CTRL_C);
      await terminal.sees("QUERY_CANCELLED: ");
      await terminal.sees(PROMPT);
      expect(await answerTo("SELECT count(s) FROM root.long.sines;")).toMatch(new RegExp(`${LONG_ROWS}.*1 row, `, "s"));
      expect(await answerTo("\\pager")).toContain("the pager is on");
    });

    it("shows long results in a pager, which gets the keyboard, and cancels the query when it exits", async () => {
      writeFileSync(pager, 'head -n 5; read line < /dev/tty; echo "it was told: $line"');
      terminal.type("SELECT s FROM root.long.sines;\r");
      await terminal.sees("│ 1970-01-01T00:00:00.000Z");
      terminal.type("enough\r");
      expect(await terminal.sees("it was told: enough")).not.toContain(".001Z");
      expect(await terminal.sees(PROMPT)).not.toContain("QUERY_CANCELLED");
      await eventually("the query has ended", async () => {
        const running = await (await shared().session.execute("SHOW QUERY PROCESSLIST")).toArray();
        return !JSON.stringify(running.map(({ values }) => values.map(String))).includes("SELECT s FROM");
      });
      expect(await answerTo("SELECT s FROM root.long.sines LIMIT 3;")).toMatch(/\.002Z.*3 rows, /s);
    });

    it("runs what is pasted as if it were typed, statement by statement", async () => {
      terminal.type(
        pasted(
          "-- two; and more\nSELECT\tcount(t)\n\tFROM root.plant.hall; SHOW DATABASES;\r\n/* SELECT\n*/\nSELECT max_time(t)\n FROM",
        ),
      );
      await terminal.sees("-- two; and more");
      expect(await terminal.sees("1 row, ")).toContain("│ 1 ");
      expect(await terminal.sees("rows, ")).toContain("│ Database");
      await terminal.sees("SELECT max_time(t)");
      await terminal.sees(`${MORE} FROM`);
      terminal.type(" root.plant.hall;\r");
      await terminal.sees("1 row, ");
      await terminal.sees(PROMPT);
      for (const entry of [
        "SELECT max_time(t) FROM root.plant.hall;",
        "SHOW DATABASES;",
        "SELECT count(t) FROM root.plant.hall;",
      ]) {
        terminal.type(UP);
        await terminal.sees(entry);
      }
      terminal.type(CTRL_C);
      await terminal.sees(PROMPT);
      // The same from a terminal that does not mark pasted text.
      terminal.type("SELECT\tcount(t)\r\n\tFROM root.plant.hall;\r\nSHOW DATABASES;\r\n");
      await terminal.sees("1 row, ");
      await terminal.sees("│ Database");
      await terminal.sees(PROMPT);
    });

    it("asks before all points of many devices are deleted", async () => {
      const { session, directory } = shared();
      for (const device of ["a", "b"])
        await session.execute(`INSERT INTO root.del.${device}.m(time, x, y) VALUES (1, 1, 1)`);
      for (const path of ["root.del", "root.del.**.x", "root.*.*.m"]) {
        const count = path.endsWith("x") ? 2 : 4;
        terminal.type(`delete from ${path};\r`);
        await terminal.sees(
          `This deletes every point of ${count} series at and below ${path} (2 devices, ${count} points). Continue? [y/N] `,
        );
        terminal.type("\r");
        await terminal.sees("nothing was deleted");
        await terminal.sees(PROMPT);
      }
      expect(await pointsBelow(shared(), "root.del")).toBe(4);
      terminal.type("delete from root.del.a.m; delete from root.del where time < 1;\r");
      await terminal.sees("ok, deleted 2 points from 2 series");
      expect(await terminal.sees("ok, deleted 0 points from 4 series")).not.toContain("Continue?");
      await session.execute("INSERT INTO root.del.a.m(time, x) VALUES (1, 1)");
      terminal.type("delete timeseries root.del.*;\r");
      await terminal.sees(
        "4 series at and below root.del.* and all their points (2 devices, 3 points). Continue? [y/N] ",
      );
      terminal.type(CTRL_C);
      await terminal.sees("nothing was deleted");
      await terminal.sees(PROMPT);
      // Text that was pasted after the statement does not count as the answer.
      terminal.type(pasted("delete from root.del;\ny\n"));
      await terminal.sees("Continue? [y/N] ");
      terminal.type("y\r");
      await terminal.sees("ok, deleted 3 points from 4 series");
      await terminal.sees(`${PROMPT}y`);
      await terminal.sees(MORE);
      terminal.type(CTRL_C);
      await terminal.sees(PROMPT);
      expect(await pointsBelow(shared(), "root.del")).toBe(0);
      expect(readFileSync(`${directory}/.ringtide_history`, "utf8")).not.toMatch(/^y$/m);
    });

    it("rejects a statement from a terminal that does not send UTF-8", async () => {
      terminal.type(Buffer.from("INSERT INTO root.typed(time, gr\xf6\xdfe) VALUES (1, 1);\r", "latin1"));
      await terminal.sees("this terminal does not send UTF-8");
      await terminal.sees(PROMPT);
      terminal.type("INSERT INTO root.typed(time, größe) VALUES (1, 1);\r");
      await terminal.sees("ok, wrote 1 row");
      await terminal.sees(PROMPT);
      expect(await seriesBelow(shared(), "root.typed")).toEqual(["root.typed.größe"]);
    });

    it("remembers statements in the user's home directory, readable by nobody else", async () => {
      await answerTo("SHOW STORAGE GROUP;");
      terminal.type("exit\r");
      expect(await terminal.ended()).toBe(0);
      const { port, directory: home } = shared();
      const file = `${home}/.ringtide_history`;
      expect(readFileSync(file, "utf8")).toContain("SHOW STORAGE GROUP;\n");
      expect(statSync(file).mode & 0o777).toBe(0o600);
      terminal = new Terminal(`${SHELL} -p ${port}`, { columns: 30, rows: 24, home, env: { PAGER: "no-such-pager" } });
      await terminal.sees(PROMPT);
      terminal.type(UP);
      await terminal.sees("SHOW STORAGE GROUP;");
      terminal.type("\r");
      await terminal.sees("root.plant");
      await terminal.sees(PROMPT);
    });

    it("prints rows vertically when they are wider than the terminal", async () => {
      terminal.type("SELECT t, name FROM root.plant.hall;\r");
      await terminal.sees("-- row 2");
      await terminal.sees("t  null");
      await terminal.sees(PROMPT);
    });

    it("prints a long result when the pager is missing, and exits on Ctrl-D", async () => {
      terminal.type("SELECT s FROM root.long.sines LIMIT 2500;\r");
      await terminal.sees("no-such-pager");
      await terminal.sees("-- row 1 ");
      await terminal.sees("-- row 2500 ");
      await terminal.sees(PROMPT);
      terminal.type(CTRL_D);
      expect(await terminal.ended()).toBe(0);
    });

    it("prints results and errors in full when the terminal does not report its size", async () => {
      const { port, directory: home } = shared();
      const env = { PAGER: "echo paged; cat" };
      terminal = new Terminal(`${SHELL} -p ${port}`, { columns: 0, rows: 0, home, env });
      await terminal.sees(PROMPT);
      terminal.type("SELECT t FROM root.plant.hall;\r");
      expect(await terminal.sees("1 row, ")).not.toContain("paged");
      await terminal.sees(PROMPT);
      terminal.type("SELEC t;\r");
      await terminal.sees("SQL_SYNTAX: ");
      await terminal.sees("SELEC t");
      await terminal.sees("^^^^^");
      await terminal.sees(PROMPT);
      terminal.type(CTRL_D);
      expect(await terminal.ended()).toBe(0);
    });

    it("ends -e on Ctrl-C with exit code 130", async () => {
      const { port, directory: home } = shared();
      terminal = new Terminal(`${SHELL} -p ${port} -e 'SELECT s FROM root.long.sines'`, { columns: 100, home });
      await terminal.sees("│ 1970-01-01T00:00:00.999Z");
      terminal.type(CTRL_C);
      await terminal.sees("QUERY_CANCELLED: ");
      expect(await terminal.ended()).toBe(130);
    });
  });
}
