import { type Clock, type Logger, nullLogger } from "@ringtide/common";
import { systemClock } from "@ringtide/common/node";
import { expect, it } from "vitest";
import { auditTo } from "../src/audit-log.ts";

it("logs each event, and summarizes repeated refusals in one line", () => {
  const lines: { readonly message: string; readonly fields: object }[] = [];
  const log: Logger["info"] = (message, fields = {}) => lines.push({ message, fields });
  let endWindow = () => {};
  const clock: Clock = {
    ...systemClock,
    setTimer: (_, act) => {
      endWindow = act;
      return { cancel: () => undefined };
    },
  };
  const audit = auditTo({ ...nullLogger, info: log, warn: log }, clock);
  const guess = { event: "log-in refused", user: "ann", from: "10.0.0.1:999", door: "rpc_port" } as const;
  for (let i = 0; i < 500; i++) audit(guess);
  audit({ ...guess, user: "bob" });
  for (let i = 0; i < 30; i++) audit({ ...guess, event: "deletes", what: "DELETE FROM root.a" });
  expect(lines).toHaveLength(20 + 1 + 30);
  endWindow();
  expect(lines.at(-1)).toEqual({
    message: "audit: log-in refused",
    fields: { user: "ann", from: "10.0.0.1:999", door: "rpc_port", repeated: 480 },
  });
  expect(lines).toHaveLength(52);
  for (let i = 0; i < 100_000; i++) audit({ ...guess, user: `guess ${i}` });
  expect(lines.length).toBeLessThan(52 + 1100);
});
