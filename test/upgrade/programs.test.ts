import { cpSync, globSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { PROJECT } from "../support/scripts.ts";
import { messagesOf } from "./support/messages.ts";
import { type Observed, observe } from "./support/observe.ts";
import { ReleasedPrograms } from "./support/released-programs.ts";
import { PREVIOUS } from "./support/releases.ts";
import { settingsOf } from "./support/settings.ts";
import { brokenShape } from "./support/shape.ts";
import { VERSIONS } from "./support/versions.ts";

describe(`user code written for ${PREVIOUS.number}`, () => {
  const released = `${VERSIONS}/${PREVIOUS.commit}`;
  const then = JSON.parse(readFileSync(`${released}/observed.json`, "utf8")) as Observed;
  let programs: ReleasedPrograms;
  let now: Observed;

  beforeAll(async () => {
    programs = new ReleasedPrograms(PREVIOUS.commit);
    // The copy resolves to that version's client library, and the original to the current one.
    cpSync(`${released}/programs`, `${programs.directory}/programs`, { recursive: true });
    now = await observe({
      home: PROJECT,
      directory: `${programs.directory}/cluster`,
      settings: settingsOf(`${released}/conf`),
      programs: [`${programs.directory}/programs`, `${released}/programs`],
      client: await programs.client(),
      statements: then.statements.map(([statement]) => statement),
    });
  });

  afterAll(() => programs.remove());

  it("runs: programs with the client library of that version and with the current one", () => {
    const [printed] = then.programs;
    expect(now.programs).toEqual([printed, printed]);
  });

  it("runs: scripts, their flags, exit codes and output, and every configuration key", () => {
    expect(Object.keys(now.scripts).sort()).toEqual(Object.keys(then.scripts).sort());
    for (const [name, { code, out }] of Object.entries(then.scripts)) {
      const today = now.scripts[name];
      expect(today?.code, name).toBe(code);
      if (typeof out === "string") expect(today?.out, name).toBe(out);
      else expect(brokenShape(out, today?.out as readonly string[]), name).toEqual([]);
    }
  });

  it("runs: every statement of its manual", () => {
    const worked = then.statements.filter(([, outcome]) => outcome === "ok");
    expect(now.statements.filter(([statement]) => worked.some(([each]) => each === statement))).toEqual(worked);
  });

  it("stays compatible: its RPC messages have the same fields, numbers and types", () => {
    for (const file of globSync(`${released}/proto/*.proto`)) {
      const today = new Set(messagesOf(readFileSync(`${PROJECT}/proto/${basename(file)}`, "utf8")));
      const before = messagesOf(readFileSync(file, "utf8"));
      expect(before.length).toBeGreaterThan(40);
      expect(before.filter((each) => !today.has(each))).toEqual([]);
    }
  });
});
