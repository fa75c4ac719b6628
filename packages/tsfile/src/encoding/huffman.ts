/** A canonical Huffman code as in RFC 1951, section 3.2.2. Both arrays are indexed by symbol. */
export interface HuffmanCode {
  /** 0 for a symbol that does not occur. */
  readonly lengths: Uint8Array;
  /** The bits are reversed, because DEFLATE writes a code from its most significant bit on. */
  readonly codes: Uint16Array;
}

const FULL_BITS = 15;

/** Builds a code of at most `maxBits` bits from the number of occurrences of each symbol. */
export function huffmanCode(counts: Int32Array, maxBits: number): HuffmanCode {
  const weights = counts.slice();
  // A complete code has at least two symbols.
  let used = weights.reduce((sum, weight) => sum + Math.sign(weight), 0);
  for (; used < 2; used++) weights[weights.indexOf(0)] = 1;
  const lengths = new Uint8Array(counts.length);
  // Halving the weights makes them more alike, and the tree flatter.
  while (assignLengths(weights, lengths) > maxBits)
    for (let symbol = 0; symbol < weights.length; symbol++) weights[symbol] = ((weights[symbol] as number) + 1) >>> 1;
  return { lengths, codes: canonicalCodes(lengths) };
}

/** Sets the length of each symbol to its depth in a Huffman tree. Returns the greatest depth. */
function assignLengths(weights: Int32Array, lengths: Uint8Array): number {
  const symbols = Array.from(weights.keys())
    .filter((symbol) => weights[symbol] !== 0)
    .sort((a, b) => (weights[a] as number) - (weights[b] as number) || a - b);
  // The leaves come first. Inner nodes are appended in ascending order of weight, so both parts stay sorted.
  const nodes = symbols.map((symbol) => weights[symbol] as number);
  const parents = new Int32Array(2 * symbols.length - 1);
  let leaf = 0;
  let inner = symbols.length;
  const takeLightest = (): number => {
    const isLeaf = leaf < symbols.length && (nodes[leaf] as number) <= (nodes[inner] ?? Infinity);
    const node = isLeaf ? leaf++ : inner++;
    parents[node] = nodes.length;
    return nodes[node] as number;
  };
  while (nodes.length < parents.length) nodes.push(takeLightest() + takeLightest());
  const depths = new Uint8Array(nodes.length);
  for (let node = nodes.length - 2; node >= 0; node--) depths[node] = (depths[parents[node] as number] as number) + 1;
  symbols.forEach((symbol, node) => {
    lengths[symbol] = depths[node] as number;
  });
  return Math.max(...depths);
}

/** The code of each symbol, with reversed bits. No length may exceed 15. */
export function canonicalCodes(lengths: Uint8Array): Uint16Array {
  // A code of length n takes 2^(15−n) of the 2^15 codes of full length, and shorter codes come first.
  const starts = new Int32Array(FULL_BITS + 2);
  for (const length of lengths) if (length > 0) starts[length + 1] = (starts[length + 1] as number) + share(length);
  for (let length = 2; length <= FULL_BITS; length++)
    starts[length] = (starts[length] as number) + (starts[length - 1] as number);
  const codes = new Uint16Array(lengths.length);
  lengths.forEach((length, symbol) => {
    if (length === 0) return;
    const start = starts[length] as number;
    codes[symbol] = reversed(start >>> (FULL_BITS - length), length);
    starts[length] = start + share(length);
  });
  return codes;
}

function share(length: number): number {
  return 1 << (FULL_BITS - length);
}

function reversed(code: number, length: number): number {
  let result = 0;
  for (let bit = 0; bit < length; bit++) result = (result << 1) | ((code >>> bit) & 1);
  return result;
}
