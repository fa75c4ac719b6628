import type { Reporter, TestCase } from "vitest/node";

/** Prints each failure at once. Vitest prints them at the end of a run, which a part that hangs never reaches. */
export default class EarlyFailures implements Reporter {
  onTestCaseResult(test: TestCase): void {
    const result = test.result();
    if (result.state !== "failed") return;
    const details = result.errors.flatMap((error) => [error.stack ?? error.message, error.diff ?? ""]);
    process.stdout.write(`Failed: ${test.module.relativeModuleId} > ${test.fullName}\n${details.join("\n")}\n`);
  }
}
