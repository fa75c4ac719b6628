import { Readable, type Writable } from "node:stream";
import type { ReadStream } from "node:tty";

const ESCAPE = "\u001b[";
const PASTE_START = Buffer.from(`${ESCAPE}200~`);
const PASTE_END = Buffer.from(`${ESCAPE}201~`);
/** A shorter beginning of the start marker may also be a key. */
const TELLING_BYTES = 3;

const PASTE_BYTES_MAX = 16 * 1024 * 1024;

/** Escape sequences that ask the terminal to mark pasted text, or to stop marking it. */
const [MARK_PASTES, LEAVE_PASTES] = process.env["TERM"] === "dumb" ? ["", ""] : [`${ESCAPE}?2004h`, `${ESCAPE}?2004l`];

/**
 * The keys typed at a terminal, for readline. Pasted text is taken out and passed on as a whole, so that its tabs and
 * line ends do not act as keys. Some terminals do not mark pasted text: there it looks like typed text.
 */
export class Keyboard extends Readable {
  readonly #terminal: ReadStream;
  readonly #screen: Writable;
  readonly #onPaste: (text: Buffer | undefined) => void;
  readonly #onData = (bytes: Buffer) => this.#take(bytes);
  readonly #onEnd = () => this.push(null);
  /** The current paste so far. Undefined when there is none. */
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
    // Whoever asked for a password has paused it.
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
    // Nothing to do: keys are pushed when they arrive, and a person types little.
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

  /** Passes on keys. Returns the bytes after the start of a paste. */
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

  /** Gathers pasted text. Returns the bytes after the end of the paste. */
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

/**
 * The position of a marker that is cut off by the end of the bytes, if at least `leastBytes` of it are there. Otherwise
 * the number of bytes.
 */
function cutMarker(bytes: Buffer, marker: Buffer, leastBytes: number): number {
  for (let length = marker.length - 1; length >= leastBytes; length--)
    if (bytes.subarray(-length).equals(marker.subarray(0, length))) return bytes.length - length;
  return bytes.length;
}

/**
 * Splits pasted text into lines. Undefined when it is not valid UTF-8. Terminals send a carriage return for each line
 * feed.
 */
export function linesOf(pasted: Buffer): string[] | undefined {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(pasted);
    return text.split(/\r\n?|\n/).map((line) => line.replaceAll(/(?!\t)\p{Cc}/gu, ""));
  } catch {
    return undefined;
  }
}
