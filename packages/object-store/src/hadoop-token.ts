import { readFile } from "node:fs/promises";
import { asRingtideError, ByteReader, type Clock, concatBytes, RingtideError, sleep, utf8Text } from "@ringtide/common";
import { type Environment, variableIn } from "./environment.ts";

/** Identifier, password, kind and service. */
type Token = readonly Uint8Array[];

const FILE_VARIABLE = "HADOOP_TOKEN_FILE_LOCATION";
/** The prefix of the files that `hdfs fetchdt`, `hadoop dtutil` and YARN write. A format byte follows. */
const MAGIC = "HDTS";
const KINDS = ["HDFS_DELEGATION_TOKEN", "WEBHDFS delegation", "SWEBHDFS delegation"];
/** A job that renews the file may be in the middle of writing it. */
const READ_ATTEMPTS = 5;
const READ_PAUSE_MS = 200;

/**
 * Returns the query parameters that identify the caller. The token file is reread on each call, because tokens expire.
 * A token is as sensitive as a password, so it must not appear in messages.
 */
export async function hdfsIdentityIn(
  environment: Environment,
  service: string,
  clock: Clock,
): Promise<Readonly<Record<string, string>>> {
  const path = variableIn(environment, FILE_VARIABLE);
  const token = variableIn(environment, "HADOOP_TOKEN") ?? (path && (await readToken(path, service, clock)));
  if (token !== undefined) return { delegation: token };
  const user = variableIn(environment, "HADOOP_USER_NAME") ?? variableIn(environment, "USER");
  return user === undefined ? {} : { "user.name": user };
}

async function readToken(path: string, service: string, clock: Clock): Promise<string | undefined> {
  for (let attempt = 1; ; attempt++) {
    try {
      return tokenIn(await readFile(path), service);
    } catch (cause) {
      const text = `${FILE_VARIABLE}: cannot read a token from ${path}: ${asRingtideError(cause).message}`;
      if (attempt === READ_ATTEMPTS) throw new RingtideError("UNAUTHENTICATED", text, { cause });
    }
    await sleep(clock, READ_PAUSE_MS);
  }
}

/** Returns the token in WebHDFS encoding, or undefined if a Hadoop token file has no HDFS token. */
function tokenIn(file: Buffer, service: string): string | undefined {
  const reader: ByteReader = new ByteReader(file, "the file");
  if (file.toString("latin1", 0, MAGIC.length) !== MAGIC) {
    const text = file.toString("latin1").trim();
    return /^[\w+/=-]+$/.test(text) ? text : reader.fail("neither a Hadoop token file nor an encoded token");
  }
  reader.raw(MAGIC.length);
  const read = [writableTokens, protobufTokens][reader.u8()] ?? reader.fail("unknown format");
  const text = (token: Token, field: number) => utf8Text(token[field] ?? new Uint8Array());
  const tokens = read(reader).filter((token) => KINDS.includes(text(token, 2)));
  // A service is `ha-hdfs:NAME` or `HOST:PORT`. HOST may be an IP address, so fall back to the first token.
  const token = tokens.find((one) => text(one, 3).split(":").includes(service)) ?? tokens[0];
  return (
    token && Buffer.from(concatBytes(token.flatMap((field) => [vintOf(field.length), field]))).toString("base64url")
  );
}

function writableTokens(reader: ByteReader): readonly Token[] {
  const field = () => reader.raw(readVint(reader));
  const tokens: Token[] = [];
  for (let count = readVint(reader); count > 0; count--) {
    field(); // the alias
    tokens.push([field(), field(), field(), field()]);
  }
  return tokens;
}

/** Hadoop encodes a length above 127 as this value minus the byte count, followed by the bytes in big-endian order. */
const VINT_MARK = 0x90;

function readVint(reader: ByteReader): number {
  const first = reader.u8();
  if (first < 0x80) return first;
  if (first >= VINT_MARK) reader.fail("negative length");
  return reader.raw(VINT_MARK - first).reduce((value, byte) => value * 256 + byte, 0);
}

function vintOf(length: number): Uint8Array {
  const bytes: number[] = [];
  for (let rest = length; rest > 0; rest >>>= 8) bytes.unshift(rest & 0xff);
  return Uint8Array.from(length < 0x80 ? [length] : [VINT_MARK - bytes.length, ...bytes]);
}

/** Field 1 of the message holds the entries. Each entry has an alias, and its token in field 2. */
function protobufTokens(reader: ByteReader): readonly Token[] {
  return fieldsOf(reader.raw(readVarint(reader)), 1)
    .flatMap((entry) => fieldsOf(entry, 2))
    .map((token) => [1, 2, 3, 4].map((number) => concatBytes(fieldsOf(token, number))));
}

/** Returns the values of one field. All fields of these messages are length-delimited. */
function fieldsOf(message: Uint8Array, number: number): readonly Uint8Array[] {
  const reader = new ByteReader(message, "a token");
  const found: Uint8Array[] = [];
  while (reader.remaining > 0) {
    const [tag, value] = [readVarint(reader), reader.raw(readVarint(reader))];
    if (tag >>> 3 === number) found.push(value);
  }
  return found;
}

function readVarint(reader: ByteReader): number {
  for (let value = 0, weight = 1; ; weight *= 0x80) {
    const byte = reader.u8();
    value += (byte & 0x7f) * weight;
    if (byte < 0x80) return value;
  }
}
