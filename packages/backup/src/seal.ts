import { createCipheriv, createDecipheriv, createHmac, hkdfSync } from "node:crypto";
import {
  asRingtideError,
  ByteReader,
  ByteWriter,
  type Compression,
  concatBytes,
  crc32c,
  type Random,
  RingtideError,
  utf8Bytes,
} from "@ringtide/common";

const CIPHER = "aes-256-gcm";
const KEY_BYTES = 32;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const CRC_BYTES = 4;
const HEADER_BYTES = 5;
/** The maximum overhead of sealing. */
export const SEAL_BYTES = HEADER_BYTES + NONCE_BYTES + TAG_BYTES;
const NAME_DIGITS = 32;

/** Most blocks are encoded too densely to compress, so a sample from the middle of a piece is tried first. */
const SAMPLE_BYTES = 64 * 1024;
const WORTH_SHARE = 0.9;

interface SealPorts {
  readonly compression: Compression;
  readonly random: Random;
}

/**
 * Turns bytes into stored objects: compresses them if that saves space, then encrypts or checksums them. Each object is
 * bound to its `place`, so that it cannot be substituted for another. docs/internals/backup.md has the layout.
 */
export class Seal {
  /** Shows whether two keys are equal, and reveals nothing else. Undefined without a key. */
  readonly keyCheck: string | undefined;
  readonly #ports: SealPorts;
  readonly #cipherKey: Uint8Array | undefined;
  readonly #nameKey: Uint8Array;

  /** `salt` is unique to the repository. */
  constructor(ports: SealPorts, salt: string, key: Uint8Array | undefined) {
    const derived = (use: string) => new Uint8Array(hkdfSync("sha256", key ?? salt, salt, use, KEY_BYTES));
    this.#ports = ports;
    // These three strings are inputs of the key derivation. If they change, existing backups no longer open.
    this.#cipherKey = key && derived("objects");
    this.#nameKey = derived("names");
    this.keyCheck = key && this.nameOf("key check");
  }

  /** Derives an object name from `text`. Without the key, the name reveals nothing. */
  nameOf(text: string): string {
    return createHmac("sha256", this.#nameKey).update(text).digest("hex").slice(0, NAME_DIGITS);
  }

  async seal(place: string, plain: Uint8Array): Promise<Uint8Array> {
    const body = await this.#compressed(plain);
    const header = new ByteWriter(HEADER_BYTES)
      .u8(body === plain ? 0 : 1)
      .u32(plain.length)
      .finish();
    const bound = concatBytes([utf8Bytes(place), header]);
    if (this.#cipherKey === undefined)
      return concatBytes([header, body, new ByteWriter(CRC_BYTES).u32(crc32c(body, crc32c(bound))).finish()]);
    const nonce = this.#ports.random.bytes(NONCE_BYTES);
    const cipher = createCipheriv(CIPHER, this.#cipherKey, nonce).setAAD(bound);
    return concatBytes([header, nonce, cipher.update(body), cipher.final(), cipher.getAuthTag()]);
  }

  async #compressed(plain: Uint8Array): Promise<Uint8Array> {
    const { compression } = this.#ports;
    const smaller = async (bytes: Uint8Array) => {
      const compressed = await compression.compress(bytes);
      return compressed.length < bytes.length * WORTH_SHARE ? compressed : bytes;
    };
    if (plain.length <= 2 * SAMPLE_BYTES) return smaller(plain);
    const sample = plain.subarray(plain.length >>> 1).subarray(0, SAMPLE_BYTES);
    return (await smaller(sample)) === sample ? plain : smaller(plain);
  }

  /** Returns the bytes sealed for `place`, or rejects with BACKUP_DAMAGED. `name` is for the error message. */
  async open(place: string, sealed: Uint8Array, name: string, maxBytes: number): Promise<Uint8Array> {
    try {
      const reader = new ByteReader(sealed, "its header");
      const [isCompressed, sizeBytes] = [reader.u8() === 1, reader.u32()];
      const bound = concatBytes([utf8Bytes(place), sealed.subarray(0, HEADER_BYTES)]);
      const body = this.#checked(bound, sealed.subarray(HEADER_BYTES));
      if (sizeBytes > maxBytes) throw new Error(`its uncompressed size of ${sizeBytes} bytes exceeds the limit`);
      return isCompressed ? await this.#ports.compression.decompress(body, sizeBytes) : body;
    } catch (error) {
      const message = `${name} is corrupted: ${asRingtideError(error).message}`;
      throw new RingtideError("BACKUP_DAMAGED", message, { cause: error });
    }
  }

  #checked(bound: Uint8Array, rest: Uint8Array): Uint8Array {
    if (this.#cipherKey === undefined) {
      const body = rest.subarray(0, -CRC_BYTES);
      if (new ByteReader(rest.subarray(body.length), "its checksum").u32() === crc32c(body, crc32c(bound))) return body;
      throw new Error("checksum mismatch");
    }
    const nonce = rest.subarray(0, NONCE_BYTES);
    const decipher = createDecipheriv(CIPHER, this.#cipherKey, nonce, { authTagLength: TAG_BYTES });
    decipher.setAAD(bound).setAuthTag(rest.subarray(-TAG_BYTES));
    const body = decipher.update(rest.subarray(NONCE_BYTES, -TAG_BYTES));
    decipher.final();
    return body;
  }
}
