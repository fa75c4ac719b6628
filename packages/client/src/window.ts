/** Limits the inserts in flight, by count and by bytes. Waiting inserts are admitted in order of arrival. */
export class Window {
  readonly #maxRequests: number;
  readonly #maxBytes: number;
  #requests = 0;
  #bytes = 0;
  #waiting: { readonly sizeBytes: number; readonly enter: () => void }[] = [];

  constructor(maxRequests: number, maxBytes: number) {
    this.#maxRequests = maxRequests;
    this.#maxBytes = maxBytes;
  }

  /** Waits until the request is admitted. A request larger than the whole window is sent alone. */
  async enter(sizeBytes: number): Promise<void> {
    if (this.#waiting.length > 0 || !this.#hasRoom(sizeBytes))
      await new Promise<void>((enter) => this.#waiting.push({ sizeBytes, enter }));
    else this.#take(sizeBytes);
  }

  leave(sizeBytes: number): void {
    this.#requests--;
    this.#bytes -= sizeBytes;
    for (let first = this.#waiting[0]; first && this.#hasRoom(first.sizeBytes); first = this.#waiting[0]) {
      this.#waiting.shift();
      this.#take(first.sizeBytes);
      first.enter();
    }
  }

  #hasRoom(sizeBytes: number): boolean {
    if (this.#requests === 0) return true;
    return this.#requests < this.#maxRequests && this.#bytes + sizeBytes <= this.#maxBytes;
  }

  #take(sizeBytes: number): void {
    this.#requests++;
    this.#bytes += sizeBytes;
  }
}
