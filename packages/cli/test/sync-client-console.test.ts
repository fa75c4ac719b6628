import { expect, it } from "vitest";
import { Console, progressText, reportText } from "../src/sync-client/console.ts";

const MIB = 1024 ** 2;
const progress = {
  ...{ doneGroups: 2, totalGroups: 12, doneBytes: 3 * MIB, totalBytes: 123 * MIB },
  ...{ bytesPerSecond: MIB / 2, leftMs: 240_000 },
};

it("reports the progress, rate and remaining time of a round", () => {
  expect(progressText(progress)).toBe("group 3/12: 3.0 MiB/123.0 MiB, 512.0 KiB/s sent, 4 min left");
  expect(progressText({ ...progress, doneBytes: 0, bytesPerSecond: 0, leftMs: undefined })).toBe(
    "group 3/12: 0 B/123.0 MiB, 0 B/s sent",
  );
  expect(
    reportText({
      rows: 1234,
      ranges: 1,
      rangesAhead: 0,
      sentBytes: 2000,
      refused: 1,
      isPaused: false,
      elsewhere: 2,
      tookMs: 5_400_000,
    }),
  ).toBe(
    "1,234 rows delivered, 2.0 KiB in 90 min; 2 groups are sent by the sync clients of other nodes; 1 series were fully or partly rejected (see above)",
  );
});

it.each([true, false])("shows progress in one line on a terminal, and periodically otherwise (%s)", (isTerminal) => {
  let [text, nowMs] = ["", 0];
  const screen = new Console(
    (more) => {
      text += more;
    },
    isTerminal,
    () => nowMs,
  );
  for (; nowMs < 20_000; nowMs += 100) screen.progress(progress);
  screen.logger().warn("a \u001b[31m name", { code: "X" });
  expect(text.split("\n").length).toBe(isTerminal ? 2 : 3);
  expect(text.replaceAll("\r\u001b[K", "")).toMatch(/Z warning: a \\u001b\[31m name \(code: X\)\n$/);
});
