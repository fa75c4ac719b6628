import { appendFileSync } from "node:fs";
import { stripVTControlCharacters } from "node:util";
import type { Reporter, SerializedError, TestModule } from "vitest/node";

/** Enough for the message, the first lines of the stack, and the start of the difference. */
const MAX_PART_LENGTH = 800;

function describe(place: string, { stack, message, diff }: SerializedError): string {
  const parts = [stack ?? message, ...(typeof diff === "string" ? [diff] : [])];
  return `${place}\n${parts.map((part) => stripVTControlCharacters(part).slice(0, MAX_PART_LENGTH)).join("\n")}\n\n`;
}

function failuresOf(module: TestModule): string[] {
  const file = module.relativeModuleId;
  const places = [
    { name: file, errors: module.errors() },
    ...Array.from(module.children.allSuites(), (suite) => ({
      name: `${file} > ${suite.fullName}`,
      errors: suite.errors(),
    })),
    ...Array.from(module.children.allTests("failed"), (test) => ({
      name: `${file} > ${test.fullName}`,
      errors: test.result().errors ?? [],
    })),
  ];
  return places.flatMap(({ name, errors }) => errors.map((error) => describe(name, error)));
}

/** Appends the failures of a run to the file in FAILURE_FILE. `.ci/run` prints it last, because CI keeps only the end of a log. */
export default class FailureFile implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    const file = process.env["FAILURE_FILE"];
    if (file === undefined) return;
    const failures = [...modules.flatMap(failuresOf), ...unhandled.map((error) => describe("Unhandled error", error))];
    appendFileSync(file, failures.join(""));
  }
}
