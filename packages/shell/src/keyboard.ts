import { Readable, type Writable } from "node:stream";
import type { ReadStream } from "node:tty";

const ESCAPE = "\u001b[";
const PASTE_START = Buffer.from(`${ESCAPE}200~`);
const PASTE_END = Buffer.from(`${ESCAPE}201~`);
/** The shortest prefix that identifies the start marker. A shorter one could also be a key. */
const TELLING_BYTES = 3;

const PASTE_BYTES_MAX = 16 * 1024 * 1024;

/** The escape sequences that enable and disable bracketed paste. */
const [MARK_PASTES, LEAVE_PASTES] = process.env["TERM"] === "dumb" ? ["", ""] : [`${ESCAPE}?2004h`, `${ESCAPE}?2004l`];

/**
 * The stream of typed keys that readline reads. Pasted text is removed from it and delivered in one piece, so that its
 * tabs and line breaks do not act as keys. Without bracketed paste, pasted text looks like typed text.
 */
export class Keyboard extends Readable {
  readonly #terminal: ReadStream;
  readonly #screen: Writable;
  readonly #onPaste: (text: Buffer | undefined) => void;
  readonly #onData = (bytes: Buffer) => this.#take(bytes);
  readonly #onEnd = () => this.push(null);
  /** The paste in progress, if any. */
  #pasted: Buffer[] | undefined;
  #pastedBytes = 0;
  /** Bytes that may be the first part of a marker. */
  #held: Uint8Array = Buffer.alloc(0);

  /** `onPaste` receives undefined when the pasted text is too long. */
  constructor(terminal: ReadStream, screen: Writable, onPaste: (text: Buffer | undefined) => void) {
    super();
    this.#terminal = terminal;
    this.#screen = screen;
    this.#onPaste = onPaste;
    terminal.on("data", this.#onData).on("end", this.#onEnd);
    // A password prompt may have paused the terminal.
    terminal.resume();
    screen.write(MARK_PASTES);
  }

  /** Readline calls this. */
  setRawMode(isRaw: boolean): this {
    this.#terminal.setRawMode(isRaw);
    return this;
  }

  /** Lets another program read the terminal. */
  release(): void {
    this.#screen.write(LEAVE_PASTES);
    this.#terminal.pause();
    this.#terminal.setRawMode(false);
  }

  takeBack(): void {
    this.#terminal.setRawMode(true);
    this.#terminal.resume();
    this.#screen.write(MARK_PASTES);
  }

  override _read(): void {
    // Keys are pushed as they arrive. Typing is too slow to need backpressure.
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#screen.write(LEAVE_PASTES);
    this.#terminal.off("data", this.#onData).off("end", this.#onEnd).pause();
    done(error);
  }

  #take(bytes: Buffer): void {
    let rest: Buffer = Buffer.concat([this.#held, bytes]);
    this.#held = Buffer.alloc(0);
    while (rest.length > 0)
      rest = this.#pasted === undefined ? this.#takeKeys(rest) : this.#takePasted(rest, this.#pasted);
  }

  /** Forwards keys. Returns the bytes after the start of a paste. */
  #takeKeys(bytes: Buffer): Buffer {
    const start = bytes.indexOf(PASTE_START);
    const cut = start < 0 ? cutMarker(bytes, PASTE_START, TELLING_BYTES) : start;
    if (cut > 0) this.push(bytes.subarray(0, cut));
    if (start >= 0) {
      this.#pasted = [];
      return bytes.subarray(start + PASTE_START.length);
    }
    this.#held = bytes.subarray(cut);
    return Buffer.alloc(0);
  }

  /** Collects pasted text. Returns the bytes after the end of the paste. */
  #takePasted(bytes: Buffer, pasted: Buffer[]): Buffer {
    const end = bytes.indexOf(PASTE_END);
    const cut = end < 0 ? cutMarker(bytes, PASTE_END, 1) : end;
    this.#pastedBytes += cut;
    const isTooLong = this.#pastedBytes > PASTE_BYTES_MAX;
    if (!isTooLong) pasted.push(bytes.subarray(0, cut));
    if (end >= 0) {
      this.#pasted = undefined;
      this.#pastedBytes = 0;
      this.#onPaste(isTooLong ? undefined : Buffer.concat(pasted));
      return bytes.subarray(end + PASTE_END.length);
    }
    this.#held = bytes.subarray(cut);
    return Buffer.alloc(0);
  }
}

/** Returns the offset of a partial marker of at least `leastBytes` at the end of `bytes`, or else their length. */
function cutMarker(bytes: Buffer, marker: Buffer, leastBytes: number): number {
  for (let length = marker.length - 1; length >= leastBytes; length--)
    if (bytes.subarray(-length).equals(marker.subarray(0, length))) return bytes.length - length;
  return bytes.length;
}

/** Splits pasted text into lines, or returns undefined if it is not valid UTF-8. Terminals send CR for each LF. */
export function linesOf(pasted: Buffer): string[] | undefined {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(pasted);
    return text.split(/\r\n?|\n/).map((line) => line.replaceAll(/(?!\t)\p{Cc}/gu, ""));
  } catch {
    return undefined;
  }
}
