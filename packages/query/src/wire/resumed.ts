import type { ByteReader, ByteWriter } from "@ringtide/common";
import type { Resumed } from "../resumed.ts";
import { choiceFrom, readList, readOptional, writeChoice, writeList, writeOptional } from "./lists.ts";
import { decodeMessage, encodeSeries } from "./message.ts";

const PARTS = ["only", "after"] as const;

/** The series are written as the messages in which a replica names them. */
export function writeResumed(out: ByteWriter, { series, part }: Resumed): void {
  writeList(out, Array.from(encodeSeries(series)), (message) => out.bytes(message));
  writeOptional(out, part, ({ kind, key }) => {
    writeChoice(out, PARTS, kind);
    out.text(key);
  });
}

export function readResumed(input: ByteReader): Resumed {
  const messages = readList(input, 4, () => decodeMessage(input.bytes()));
  return {
    series: messages.flatMap((one) =>
      one.kind === "series" ? one.series : input.fail(`${one.kind} in place of series`),
    ),
    part: readOptional(input, () => ({ kind: choiceFrom(input, PARTS), key: input.text() })),
  };
}
