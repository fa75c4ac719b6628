import { describe, expect, it } from "vitest";
import { decodeLines } from "../src/text/decode.ts";

async function* cut(bytes: Buffer, at: number): AsyncGenerator<Uint8Array> {
  yield bytes.subarray(0, at);
  yield bytes.subarray(at);
}

async function decoded(
  pieces: AsyncIterable<Uint8Array>,
  encoding?: string,
): Promise<{ text: string; error?: unknown }> {
  let text = "";
  try {
    for await (const lines of decodeLines(pieces, encoding)) text += lines;
    return { text };
  } catch (error) {
    return { text, error };
  }
}

/** In UTF-16, Ċ and 上 contain a byte 0x0A that is not a line feed. */
const TEXT = "größe;\r\n温度 Ċ上\n\n👍\n上Ċ";

const utf16 = Buffer.from(`\ufeff${TEXT}`, "utf16le");
const WRITTEN: Readonly<Record<string, readonly [Buffer, string?]>> = {
  "UTF-8": [Buffer.from(TEXT)],
  "UTF-8 with a byte order mark": [Buffer.from(`\ufeff${TEXT}`)],
  "UTF-16, little-endian": [utf16],
  "UTF-16, big-endian": [Buffer.from(utf16).swap16()],
  "UTF-16 without a byte order mark": [utf16.subarray(2), "utf-16le"],
};

describe("text that arrives in pieces", () => {
  it.each(Object.entries(WRITTEN))("%s decodes the same wherever it is split", async (_, [bytes, encoding]) => {
    for (let at = 0; at <= bytes.length; at++)
      expect(await decoded(cut(bytes, at), encoding), `cut at ${at}`).toEqual({ text: TEXT });
  });

  it("is passed on up to the first invalid line, and the error names its position", async () => {
    const bytes = Buffer.concat([Buffer.from("温度;\nzwei\ngr"), Buffer.from([0xf6, 0xdf]), Buffer.from("e\nvier\n")]);
    for (let at = 0; at <= bytes.length; at++)
      expect(await decoded(cut(bytes, at)), `cut at ${at}`).toMatchObject({
        text: "温度;\nzwei\n",
        error: {
          code: "SQL_SYNTAX",
          message: expect.stringMatching(/^line 3: byte 3 of the line \(0xF6, byte 16 of the input\) /),
        },
      });
    expect(await decoded(cut(Buffer.from("a\xff", "latin1"), 1), "gbk")).toMatchObject({
      error: { message: expect.stringMatching(/GBK: check --encoding$/) },
    });
    expect(await decoded(cut(Buffer.from("ab\xe6", "latin1"), 1))).toMatchObject({
      error: { message: expect.stringMatching(/^line 1: byte 3 /) },
    });
  });

  it("has a limit for the length of a line", async () => {
    async function* endless(): AsyncGenerator<Uint8Array> {
      for (;;) yield Buffer.alloc(8 * 1024 * 1024, "x");
    }
    expect(await decoded(endless())).toMatchObject({ text: "", error: { code: "SQL_SYNTAX" } });
  });
});
