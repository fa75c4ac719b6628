/** A character set for drawing on a terminal. */
export interface Signs {
  /** Points per character, horizontally and vertically. */
  readonly across: number;
  readonly down: number;
  /** Returns the character for a bit set of points, numbered row by row. */
  readonly signOf: (points: number) => string;
  /** The axis characters: vertical and horizontal lines with and without a tick mark, and the corner. */
  readonly axis: {
    readonly down: string;
    readonly downMark: string;
    readonly across: string;
    readonly acrossMark: string;
    readonly corner: string;
  };
}

/**
 * Unicode has a Braille character for every pattern of 2 × 4 points. Its bits go down the left column first; the lowest
 * row was added later.
 */
const BRAILLE_BITS = [0, 3, 1, 4, 2, 5, 6, 7];

export const BRAILLE: Signs = {
  across: 2,
  down: 4,
  signOf: (points) => {
    let bits = 0;
    for (const [i, bit] of BRAILLE_BITS.entries()) if ((points & (1 << i)) !== 0) bits |= 1 << bit;
    return bits === 0 ? " " : String.fromCodePoint(0x2800 + bits);
  },
  axis: { down: "│", downMark: "┤", across: "─", acrossMark: "┬", corner: "└" },
};

export const ASCII: Signs = {
  across: 1,
  down: 2,
  signOf: (points) => " '.:".charAt(points),
  axis: { down: "|", downMark: "+", across: "-", acrossMark: "+", corner: "+" },
};

/** A grid of points, drawn with characters. */
export class Canvas {
  readonly width: number;
  readonly height: number;
  readonly #signs: Signs;
  readonly #columns: number;
  readonly #points: Uint8Array;

  /** The size is given in characters. */
  constructor(columns: number, rows: number, signs: Signs) {
    this.#signs = signs;
    this.#columns = columns;
    this.#points = new Uint8Array(columns * rows);
    this.width = columns * signs.across;
    this.height = rows * signs.down;
  }

  /** Draws a vertical line between `from` and `to`, both included, in any order. */
  column(x: number, from: number, to: number): void {
    const { across, down } = this.#signs;
    for (let y = Math.min(from, to); y <= Math.max(from, to); y++) {
      const at = Math.floor(y / down) * this.#columns + Math.floor(x / across);
      this.#points[at] = (this.#points[at] ?? 0) | (1 << ((y % down) * across + (x % across)));
    }
  }

  line(x0: number, y0: number, x1: number, y1: number): void {
    const yAt = (x: number) => Math.round(y0 + ((y1 - y0) * (x - x0)) / (x1 - x0));
    for (let x = x0, y = y0; x < x1; x++) {
      // Each of two neighboring columns draws half of the vertical distance.
      const next = yAt(x + 1);
      const middle = Math.trunc((y + next) / 2);
      this.column(x, y, middle);
      this.column(x + 1, middle === next ? next : middle + Math.sign(next - middle), next);
      y = next;
    }
  }

  lines(): readonly string[] {
    return Array.from({ length: this.height / this.#signs.down }, (_, row) =>
      Array.from(this.#points.subarray(row * this.#columns, (row + 1) * this.#columns), this.#signs.signOf)
        .join("")
        .trimEnd(),
    );
  }
}
