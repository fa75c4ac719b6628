/** Tracks the smallest `most` numbers seen so far, so that larger ones can be discarded early. */
export class LeastNumbers {
  readonly #most: number;
  /** A binary max-heap. */
  #heap = new Float64Array(16);
  #count = 0;

  constructor(most: number) {
    this.#most = most;
  }

  /** Numbers above this limit are not among the smallest. */
  get limit(): number {
    return this.#count < this.#most ? Number.POSITIVE_INFINITY : (this.#heap[0] as number);
  }

  /** The number must not be `NaN`. */
  add(number: number): void {
    if (this.#count < this.#most) this.#append(number);
    else if (number < (this.#heap[0] as number)) this.#replaceLargest(number);
  }

  #append(number: number): void {
    if (this.#count === this.#heap.length) {
      const larger = new Float64Array(2 * this.#count);
      larger.set(this.#heap);
      this.#heap = larger;
    }
    const heap = this.#heap;
    let at = this.#count++;
    while (at > 0) {
      const above = (at - 1) >>> 1;
      const larger = heap[above] as number;
      if (larger >= number) break;
      heap[at] = larger;
      at = above;
    }
    heap[at] = number;
  }

  #replaceLargest(number: number): void {
    const heap = this.#heap;
    const count = this.#count;
    let at = 0;
    for (let below = 1; below < count; below = 2 * at + 1) {
      if (below + 1 < count && (heap[below + 1] as number) > (heap[below] as number)) below++;
      const larger = heap[below] as number;
      if (larger <= number) break;
      heap[at] = larger;
      at = below;
    }
    heap[at] = number;
  }
}
