import { mkdirSync, rmSync, statSync } from "node:fs";
import { temporaryDirectory } from "@ringtide/cli/test-node";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { History } from "../src/history.ts";

let directory = "";
let said: string[] = [];
const historyAt = (path: string) => new History(path, (text) => said.push(text));

beforeEach(() => {
  directory = temporaryDirectory();
  said = [];
});

afterEach(() => rmSync(directory, { recursive: true, force: true }));

describe("the shell's history", () => {
  it("is empty at first, and kept for the next shell in a private file", () => {
    const path = `${directory}/history`;
    const first = historyAt(path);
    expect(first.shown).toEqual([]);
    first.add("SELECT a FROM root.b");
    first.add("SHOW DEVICES");
    first.save();
    expect(historyAt(path).shown).toEqual(["SHOW DEVICES;", "SELECT a FROM root.b;"]);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(said).toEqual([]);
  });

  it("has each statement once and on one line, whatever readline adds", () => {
    const history = historyAt(`${directory}/history`);
    for (const sql of ["SELECT a -- first\nFROM root.b", "\\plot", "SELECT a FROM root.b", "x".repeat(10_001)])
      history.add(sql);
    history.shown.unshift("FROM root.b;");
    history.restore();
    expect(history.shown).toEqual(["SELECT a FROM root.b;", "\\plot"]);
  });

  it("leaves out statements with a password", () => {
    const history = historyAt(`${directory}/history`);
    for (const sql of ["CREATE USER ann 'secret'", "/* mine */ alter\nuser ann SET PASSWORD 'secret'", "LIST USER"])
      history.add(sql);
    expect(history.shown).toEqual(["LIST USER;"]);
  });

  it("leaves out statements with a token", () => {
    const history = historyAt(`${directory}/history`);
    for (const sql of [`DROP TOKEN rt_${"5a".repeat(32)}`, "DROP TOKEN rt_line1"]) history.add(sql);
    expect(history.shown).toEqual(["DROP TOKEN rt_line1;"]);
  });

  it("reports once that it cannot be saved, and continues", () => {
    const path = `${directory}/history`;
    mkdirSync(path);
    const unreadable = historyAt(path);
    expect(unreadable.shown).toEqual([]);
    unreadable.add("a");
    unreadable.save();
    expect(said).toEqual([expect.stringMatching(/^the history file cannot be read: EISDIR.*\n$/)]);

    said = [];
    const unwritable = historyAt(`${directory}/none/history`);
    expect(unwritable.shown).toEqual([]);
    for (const sql of ["a", "b"]) {
      unwritable.add(sql);
      unwritable.save();
    }
    expect(said).toEqual([expect.stringMatching(/^the history file cannot be written: ENOENT.*\n$/)]);
  });
});
