import { RingtideError, utf8Text } from "@ringtide/common";

/** A series of a template, with IoTDB's codes for its type, encoding and compression. */
export interface SentColumn {
  /** A name, or the path of a nested series. */
  readonly measurement: string;
  /** Whether its device is aligned. */
  readonly isAligned: boolean;
  readonly type: number;
  readonly encoding: number;
  readonly compression: number;
}

export interface SentTemplate {
  readonly isAligned: boolean;
  readonly series: readonly SentColumn[];
}

/** Higher than any template's limit. It only keeps a large message from becoming millions of objects. */
const MAX_SERIES = 100_000;

/**
 * Decodes a template as clients send it from IoTDB 0.13 on: its name and aligned flag; then for each series its
 * parent's path and aligned flag, its name, and one byte each for type, encoding and compression.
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
    const isParentAligned = reader.byte() !== 0;
    if (parent === "" && isParentAligned) isAligned = true;
    const measurement = parent === "" ? reader.text() : `${parent}.${reader.text()}`;
    const numbers = { type: reader.byte(), encoding: reader.byte(), compression: reader.byte() };
    series.push({ measurement, isAligned: isParentAligned, ...numbers });
  }
  return { isAligned, series };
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

  /** A length of -1 means null, which is read as empty. */
  text(): string {
    const length = this.#take(4).reduce((value, byte) => (value << 8) | byte, 0);
    return length === -1 ? "" : utf8Text(this.#take(length));
  }

  #take(count: number): Uint8Array {
    if (count < 0 || count > this.#bytes.length - this.#at)
      throw new RingtideError(
        "FRAME_MALFORMED",
        `malformed template: cannot read ${count} bytes at offset ${this.#at}`,
      );
    this.#at += count;
    return this.#bytes.subarray(this.#at - count, this.#at);
  }
}
