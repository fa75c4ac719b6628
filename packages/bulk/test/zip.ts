import { crc32, deflateRawSync } from "node:zlib";

interface ZipOptions {
  /** These replace what the directory says about every entry. */
  readonly size?: number;
  readonly crc?: number;
  readonly flags?: number;
  /** With `latin1`, each character of a name is one byte. Default: UTF-8, without the flag that says so. */
  readonly names?: BufferEncoding;
  /** Put the sizes into the extra field of ZIP64, as streaming writers do. */
  readonly isZip64?: boolean;
}

/** Builds a ZIP file. */
export function zipOf(files: Record<string, string | Uint8Array>, options: ZipOptions = {}): Buffer {
  const parts: Buffer[] = [];
  const directoryParts: Buffer[] = [];
  for (const [text, content] of Object.entries(files)) {
    const name = Buffer.from(text, options.names);
    const packed = deflateRawSync(content, { level: 1 });
    const fields = Buffer.alloc(26);
    fields.writeUInt16LE(options.flags ?? 0, 2);
    fields.writeUInt16LE(8, 4);
    fields.writeUInt32LE(options.crc ?? crc32(content), 10);
    fields.writeUInt32LE(packed.length, 14);
    fields.writeUInt32LE(options.size ?? Buffer.byteLength(content), 18);
    fields.writeUInt16LE(name.length, 22);
    const extra = Buffer.alloc(options.isZip64 === true ? 20 : 0);
    if (options.isZip64 === true) {
      extra.write("\x01\0\x10\0");
      extra.writeUInt32LE(Buffer.byteLength(content), 4);
      extra.writeUInt32LE(packed.length, 12);
      fields.fill(0xff, 14, 22).writeUInt16LE(extra.length, 24);
    }
    const place = Buffer.alloc(14);
    place.writeUInt32LE(Buffer.concat(parts).length, 10);
    parts.push(Buffer.from("PK\x03\x04"), fields, name, extra, packed);
    directoryParts.push(Buffer.from("PK\x01\x02\0\0"), fields, place, name, extra);
  }
  const end = Buffer.alloc(22);
  end.write("PK\x05\x06");
  for (const at of [8, 10]) end.writeUInt16LE(Object.keys(files).length, at);
  end.writeUInt32LE(Buffer.concat(directoryParts).length, 12);
  end.writeUInt32LE(Buffer.concat(parts).length, 16);
  return Buffer.concat([...parts, ...directoryParts, end]);
}
