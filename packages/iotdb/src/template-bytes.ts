import { RingtideError, utf8Text } from "@ringtide/common";

/** A series of a template, with the clients' numbers for its type, encoding and compression. */
export interface SentColumn {
  readonly measurement: string;
  readonly type: number;
  readonly encoding: number;
  readonly compression: number;
}

export interface SentTemplate {
  readonly isAligned: boolean;
  readonly series: readonly SentColumn[];
}

/** More than any template may have. The limit keeps a large message from becoming millions of objects. */
const MAX_SERIES = 100_000;

/**
 * Reads a template as clients from release 0.13 on send it: its name and whether it is aligned; then for each series
 * the path of its parent, whether that is aligned, its name, and a byte each for type, encoding and compression.
 */
export function readTemplate(bytes: Uint8Array): SentTemplate {
  const reader = new TemplateReader(bytes);
  reader.text();
  let isAligned = reader.byte() !== 0;
  const series: SentColumn[] = [];
  while (!reader.isAtEnd) {
    if (series.length >= MAX_SERIES)
      throw new RingtideError("TEMPLATE_LIMIT", `a template with more than ${MAX_SERIES} series is too large`);
    const parent = reader.text();
    if (parent !== "") throw treeRefused(parent);
    if (reader.byte() !== 0) isAligned = true;
    const measurement = reader.text();
    series.push({ measurement, type: reader.byte(), encoding: reader.byte(), compression: reader.byte() });
  }
  return { isAligned, series };
}

export function treeRefused(name: string): RingtideError {
  return new RingtideError(
    "UNSUPPORTED",
    `${name.slice(0, 80)}: trees in templates are not supported: make a template for each level, and set it on its devices`,
  );
}

class TemplateReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  byte(): number {
    return this.#take(1)[0] as number;
  }

  /** The length -1 stands for no text, which counts as empty. */
  text(): string {
    const length = this.#take(4).reduce((value, byte) => (value << 8) | byte, 0);
    return length === -1 ? "" : utf8Text(this.#take(length));
  }

  #take(count: number): Uint8Array {
    if (count < 0 || count > this.#bytes.length - this.#at)
      throw new RingtideError("FRAME_MALFORMED", `the template lacks ${count} bytes behind byte ${this.#at}`);
    this.#at += count;
    return this.#bytes.subarray(this.#at - count, this.#at);
  }
}
