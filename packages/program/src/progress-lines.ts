import { bytesText, durationText } from "@ringtide/common";

const SHOW_MS = 5000;

/** Returns a function that takes how far some work is, and says that now and then. `firstBytes` were done before. */
export function progressLines(say: (line: string) => void, firstBytes = 0) {
  const beganMs = performance.now();
  let shownMs = beganMs;
  return (doneBytes: number, allBytes: number): void => {
    const nowMs = performance.now();
    if (nowMs - shownMs < SHOW_MS || doneBytes <= firstBytes) return;
    shownMs = nowMs;
    const bytesPerMs = (doneBytes - firstBytes) / (nowMs - beganMs);
    const [rate, left] = [bytesText(1000 * bytesPerMs), durationText((allBytes - doneBytes) / bytesPerMs)];
    say(`${bytesText(doneBytes)} of ${bytesText(allBytes)}, ${rate}/s, about ${left} left`);
  };
}
