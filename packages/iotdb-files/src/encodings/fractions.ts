import { hasBit } from "@ringtide/tsfile";
import { Input, malformed } from "./input.ts";
import { longZigzag } from "./integers.ts";
import { type Decoder, Numbers } from "./numbers.ts";

/** Markers in place of the digit count. They announce one or two bitmaps before it. */
const SOME_UNSCALED = 2 ** 31 - 1;
const SOME_AS_BITS = 2 ** 31 - 2;

/** Parses a literal, because `10 ** digits` can be off by one bit. */
const powerOfTen = (digits: number) => Number(`1e${digits}`);

/** Decodes RLE and TS_2DIFF for FLOAT and DOUBLE, which are stored as integers scaled by a power of ten. */
export function readScaled(input: Input, out: Float32Array | Float64Array, decode: Decoder): void {
  const head = input.varint();
  const mapBytes = head === SOME_UNSCALED || head === SOME_AS_BITS ? (input.varint() >>> 3) + 1 : 0;
  const scaled = mapBytes > 0 ? input.bytes(mapBytes) : undefined;
  const asBits = head === SOME_AS_BITS ? input.bytes(mapBytes) : undefined;
  const scale = powerOfTen(Math.max(0, (mapBytes > 0 ? input.varint() : head) | 0));
  const numbers = new Numbers(out instanceof Float64Array ? 64 : 32, out.length);
  decode(input, numbers);
  const { words, isLong } = numbers;
  const floats = isLong ? new Float64Array(words.buffer) : new Float32Array(words.buffer);
  for (let i = 0; i < out.length; i++) {
    const whole = isLong
      ? (words[2 * i + 1] as number) * 2 ** 32 + ((words[2 * i] as number) >>> 0)
      : (words[i] as number);
    if (asBits !== undefined && hasBit(asBits, i)) out[i] = floats[i] as number;
    else out[i] = hasBit(scaled, i) ? whole / scale : whole;
  }
}

const scratch = new DataView(new ArrayBuffer(8));

/** Returns `value` with its bit pattern XORed with `bits`. */
function flipped(value: number, bits: bigint): number {
  scratch.setFloat64(0, value);
  scratch.setBigInt64(0, scratch.getBigInt64(0) ^ bits);
  return scratch.getFloat64(0);
}

/** Converts like Java's cast from double to long. */
export function longOf(value: number): bigint {
  if (Number.isNaN(value)) return 0n;
  if (Math.abs(value) >= 2 ** 63) return value > 0 ? 2n ** 63n - 1n : -(2n ** 63n);
  return BigInt(Math.trunc(value));
}

/** Decodes CAMEL, which stores integer and fraction separately. Values with too many digits use GORILLA's XOR. */
export function readCamel(input: Input, out: Float64Array): void {
  for (let count = 0; count < out.length; ) {
    const bits = input.zigzag();
    const block = new Input(input.bytes(Math.ceil(bits / 8)));
    let value = flipped(0, block.big(64));
    let whole = longOf(value);
    let [width, trailing] = [0, 0];
    for (out[count++] = value; block.bitOffset < bits && count < out.length; out[count++] = value) {
      const sign = block.bits(1) === 1 ? -1 : 1;
      if (block.bits(1) === 1) {
        whole = BigInt.asIntN(64, whole + camelNumber(block));
        value = sign * withDigits(block, whole);
        continue;
      }
      const differs = block.bits(1) === 1;
      if (differs && block.bits(1) === 1) {
        const leading = block.bits(6);
        width = block.bits(6) + 1;
        trailing = 64 - leading - width;
      }
      value = sign * (differs ? flipped(value, block.big(width) << BigInt(trailing)) : value);
    }
  }
}

/** Reads a zigzag varint whose continuation bit follows the seven data bits. */
function camelNumber(block: Input): bigint {
  return longZigzag(() => block.bits(7) | (block.bits(1) << 7));
}

function withDigits(block: Input, whole: bigint): number {
  const digits = block.bits(4) + 1;
  const scale = powerOfTen(digits);
  const xor = block.bits(1) === 1 ? block.big(digits) << BigInt(52 - digits) : undefined;
  const near = Number(camelNumber(block)) / scale;
  const fraction = xor === undefined ? near : flipped(near + 1, xor) - 1;
  const value = (Number(whole) * scale + Math.round(fraction * scale)) / scale;
  return whole < 0n ? -value : value;
}

const widthOf = (value: bigint) => (value === 0n ? 0 : value.toString(2).length);
/** The limit on a block's values times its frequency components. IoTDB's blocks have 1,024 values. */
const MOST_TERMS = 2 ** 24;

/** Decodes the lossy FREQ encoding: each block is a sum of cosine waves, strongest first. */
export function readWaves(input: Input, out: Float64Array): void {
  for (let count = 0; count < out.length; ) {
    const [size, waves, exponent] = [input.bits(16), input.bits(16), (input.bits(16) << 16) >> 16];
    if (size > out.length - count || size * waves > MOST_TERMS) throw malformed("a FREQ block is too large");
    const groupBits = widthOf(BigInt(widthOf(BigInt(Math.max(0, size - 1)))));
    const frequencies: number[] = [];
    for (let width = 0; frequencies.length < waves; frequencies.push(input.bits(width)))
      if (frequencies.length % 8 === 0) width = input.bits(groupBits);
    addWaves(input, out.subarray(count, count + size), frequencies, 2 ** exponent);
    input.align();
    count += size;
  }
}

/** Computes the inverse discrete cosine transform. */
function addWaves(input: Input, out: Float64Array, frequencies: readonly number[], unit: number): void {
  if (frequencies.length === 0) return;
  const size = out.length;
  const cosines = Float64Array.from({ length: 4 * size }, (_, i) => Math.cos((Math.PI * i) / (2 * size)));
  let width = input.byte();
  const least = input.big(width);
  for (const frequency of frequencies) {
    const sign = input.bits(1) === 1 ? -1 : 1;
    const more = input.big(width);
    width = widthOf(BigInt.asUintN(64, more));
    const strength =
      sign * Number(BigInt.asIntN(64, more + least)) * unit * Math.sqrt((frequency === 0 ? 1 : 2) / size);
    for (let i = 0; i < size; i++)
      out[i] = (out[i] as number) + strength * (cosines[((2 * i + 1) * frequency) % cosines.length] as number);
  }
}
