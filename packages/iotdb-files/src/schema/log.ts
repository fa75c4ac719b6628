import { crc32 } from "node:zlib";
import { isPrefixPath } from "@ringtide/common";
import { Input, malformed } from "../encodings/input.ts";
import type { Window } from "../file/window.ts";
import { Kind, NotedSeries, nameIn, offsetIn, ownPathOf, textOrNone } from "./parts.ts";

/** Type, encoding and compression. */
const TYPE_BYTES = 3;

/** Replays `mlog.bin`, the log of schema changes in IoTDB 0.12 and 0.13. */
export async function readSchemaLog(window: Window): Promise<NotedSeries> {
  const series = new NotedSeries();
  for (let at = 0; at < window.sizeBytes; ) {
    const { value, end } = await window.parse(at, recordIn);
    play(new Input(value), series);
    at = end;
  }
  return series;
}

function recordIn(input: Input): Uint8Array {
  const record = input.bytes(input.int32());
  const checksum = crc32(record);
  const first = input.bits(32);
  // The checksum has 64 bits in early releases and 32 in later ones.
  if (first === checksum || (first === 0 && input.bits(32) === checksum)) return record;
  throw malformed("checksum mismatch in a schema log record");
}

function play(input: Input, series: NotedSeries): void {
  const kind = input.byte();
  const path = () => ownPathOf(nameIn(input));
  const changed = (one: string) => series.get(one) ?? { alias: undefined, tagsAt: undefined };
  switch (kind) {
    case Kind.CREATE: {
      const one = path();
      input.bytes(TYPE_BYTES);
      series.note(one, { tagsAt: offsetIn(input), alias: input.byte() === 1 ? textOrNone(input) : undefined });
      break;
    }
    case Kind.CREATE_ALIGNED:
      playAligned(input, series);
      break;
    case Kind.ALIAS: {
      const one = path();
      series.note(one, { ...changed(one), alias: textOrNone(input) });
      break;
    }
    case Kind.TAGS_AT: {
      const one = path();
      series.note(one, { ...changed(one), tagsAt: offsetIn(input) });
      break;
    }
    case Kind.DELETE_SERIES:
      for (const one of input.list(input.int32(), path)) series.delete(one);
      break;
    case Kind.DELETE_GROUPS:
      for (const group of input.list(input.int32(), path))
        for (const one of series.keys()) if (isPrefixPath(group, one)) series.delete(one);
      break;
  }
}

function playAligned(input: Input, series: NotedSeries): void {
  const device = nameIn(input);
  const names = input.list(input.int32(), () => nameIn(input));
  input.bytes(TYPE_BYTES * names.length);
  const aliases = input.byte() === 1 ? names.map(() => textOrNone(input)) : [];
  // In 0.13, this record has no tag offsets.
  for (const [at, name] of names.entries())
    series.note(ownPathOf(`${device}.${name}`), { alias: aliases[at], tagsAt: undefined });
}
