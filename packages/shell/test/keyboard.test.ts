import { PassThrough } from "node:stream";
import { setImmediate } from "node:timers/promises";
import type { ReadStream } from "node:tty";
import { expect, it } from "vitest";
import { Keyboard, linesOf } from "../src/keyboard.ts";

/** Feeds these pieces to a keyboard, and returns the keys, with pastes in brackets. */
async function taken(...pieces: readonly string[]): Promise<string> {
  let text = "";
  const terminal = new PassThrough();
  const keyboard = new Keyboard(terminal as unknown as ReadStream, new PassThrough().resume(), (pasted) => {
    text += `[${pasted?.toString() ?? "too long"}]`;
  });
  keyboard.on("data", (keys: Buffer) => {
    text += keys.toString();
  });
  await setImmediate(); // lets the stream begin to flow
  for (const piece of pieces) terminal.emit("data", Buffer.from(piece));
  keyboard.destroy();
  return text;
}

it("separates pasted text from typed keys, wherever the bytes are split", async () => {
  const typed = "ab\u001b[A\u001b[200~x\ty\r\u001b[20\u001b[201~c\u001b[200~\u001b[201~\u001b[2~";
  const wanted = "ab\u001b[A[x\ty\r\u001b[20]c[]\u001b[2~";
  expect(await taken(typed)).toBe(wanted);
  for (let at = 1; at < typed.length; at++) {
    // Terminals send a marker in one piece: an escape alone is a key.
    const isKey = [1, 2].some((length) => typed.startsWith("\u001b[200~", at - length));
    if (!isKey) expect(await taken(typed.slice(0, at), typed.slice(at)), `cut at ${at}`).toBe(wanted);
  }
});

it("drops a paste that is too long", async () => {
  const piece = "x".repeat(1024 * 1024);
  expect(await taken("\u001b[200~", ...new Array<string>(17).fill(piece), "\u001b[201~a")).toBe("[too long]a");
});

it("recognizes every line end, and removes control sequences", () => {
  expect(linesOf(Buffer.from("a\tb\r\nc\rd\ne\u001b[31m"))).toEqual(["a\tb", "c", "d", "e[31m"]);
  expect(linesOf(Buffer.from("gr\xf6\xdfe", "latin1"))).toBeUndefined();
});
