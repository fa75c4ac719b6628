/* PostgreSQL's formats of floating-point numbers and of `numeric`. */

const NEGATIVE = 0x4000;
const SPECIAL_SIGNS = new Map([
  ["NaN", 0xc000],
  ["Infinity", 0xd000],
  ["-Infinity", 0xf000],
]);

/** The shortest text that reads back as the same number. */
export function float8Text(value: number, exponentFrom = 1e15): string {
  if (value === 0) return Object.is(value, -0) ? "-0" : "0";
  const size = Math.abs(value);
  if (size >= 1e-4 && size < exponentFrom) return String(value);
  return value.toExponential().replace(/(?<=e[-+])\d$/, "0$&");
}

export function float4Text(value: number): string {
  if (value === 0 || !Number.isFinite(value)) return float8Text(value);
  // Six digits are exact, except in subnormal numbers.
  for (let digits = Math.abs(value) < 1e-37 ? 1 : 6; ; digits++) {
    const rounded = Number(value.toPrecision(digits));
    if (Math.fround(rounded) === value) return float8Text(rounded, 1e6);
  }
}

/** A binary `numeric` has the count of its digits in base 10,000, a weight, a sign, a scale, and the digits. */
export function numericWords(text: string): number[] {
  const special = SPECIAL_SIGNS.get(text);
  if (special !== undefined) return [0, 0, special, 0];
  const [mantissa = "", exponent = "0"] = text.replace(/^-/, "").split("e");
  const [whole = "", fraction = ""] = mantissa.split(".");
  const scale = fraction.length - Number(exponent);
  const fractionDigits = Math.ceil(scale / 4);
  const digits: number[] = [];
  for (let rest = BigInt(whole + fraction + "0".repeat(fractionDigits * 4 - scale)); rest > 0n; rest /= 10_000n) {
    digits.unshift(Number(rest % 10_000n));
  }
  const weight = digits.length === 0 ? 0 : digits.length - fractionDigits - 1;
  while (digits.at(-1) === 0) digits.pop();
  return [digits.length, weight, text.startsWith("-") ? NEGATIVE : 0, Math.max(scale, 0), ...digits];
}

export function decodeNumeric(bytes: Buffer): string {
  const count = bytes.readUInt16BE(0);
  const weight = bytes.readInt16BE(2);
  const sign = bytes.readUInt16BE(4);
  const scale = bytes.readUInt16BE(6);
  for (const [text, special] of SPECIAL_SIGNS) if (sign === special) return text;
  let whole = "0";
  let fraction = "";
  for (let index = Math.min(0, weight + 1); index <= weight || fraction.length < scale; index++) {
    const digit = index >= 0 && index < count ? bytes.readUInt16BE(8 + 2 * index) : 0;
    if (digit > 9999) throw new RangeError("invalid digit");
    if (index <= weight) whole += String(digit).padStart(4, "0");
    else fraction += String(digit).padStart(4, "0");
  }
  return `${sign === NEGATIVE ? "-" : ""}${BigInt(whole)}${scale > 0 ? "." : ""}${fraction.slice(0, scale)}`;
}
