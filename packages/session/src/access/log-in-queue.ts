import { type Clock, type Deferred, deferred, RingtideError, sleep } from "@ringtide/common";

/** The number of concurrent password checks. Each takes a thread, 16 MiB and about 0.2 s. */
const MAX_CHECKS = 2;
/** The limits on waiting logins per host, and per user on a host. Further logins are told to retry. */
const MAX_OF_MACHINE = 64;
const MAX_FOR_USER = 16;
/** The limits on tracked hosts, and on tracked pairs of user and host. */
const MAX_MACHINES = 1024;
const MAX_LINES = 10_000;

/** After this many wrong passwords in a row, further attempts are delayed with exponential backoff. */
const FREE_FAILURES = 3;
const FIRST_DELAY_MS = 250;
/** Must be below the 5 s that Ringtide's tools wait for a response. */
const MAX_DELAY_MS = 4000;
/** Less than MAX_FOR_USER, so that repeated passwords alone cannot fill the queue. */
const MAX_WRONG_KEPT = 8;

/** The logins of one user from one host, which are checked one at a time. */
interface Line {
  /** Resolves when the last queued login is done. */
  tail: Promise<void>;
  waiting: number;
  /** Wrong passwords since the last correct one. */
  failures: number;
  freeAtMs: number;
  /** The fingerprints of the last wrong passwords. Repeating one, as a misconfigured sender does, is not a guess. */
  wrong: readonly string[];
  waitingGuesses: number;
  /** The end of the delay that followed the last guess. */
  guessDelayEndMs: number;
}

export interface LogInAttempt {
  readonly machine: string;
  readonly user: string;
  /** A fingerprint of the password. */
  readonly mark: string;
  /** The password is in the cache of correct ones. */
  readonly isKnown?: boolean;
}

/**
 * Queues the logins that need a password check. Hosts are served round-robin, so that none can starve the others.
 * Guessing is throttled per user and host, so that nobody can lock out a user who logs in from elsewhere.
 */
export class LogInQueue {
  readonly #clock: Clock;
  /** In least recently used order. */
  readonly #lines = new Map<string, Line>();
  /** Logins that wait for a check, by host, in round-robin order. */
  readonly #waiting = new Map<string, Deferred<void>[]>();
  #checks = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Whether the host is trying new passwords for the user. A correct password must then wait in the queue too, because
   * a quick response would tell it from the wrong ones.
   */
  isGuessing(attempt: LogInAttempt): boolean {
    const line = this.#lines.get(keyOf(attempt));
    return line !== undefined && (line.waitingGuesses > 0 || this.#clock.monotonicMs() < line.guessDelayEndMs);
  }

  /** Throws OVERLOADED if too many logins of this user and host are waiting. */
  requireRoom(attempt: LogInAttempt): void {
    if ((this.#lines.get(keyOf(attempt))?.waiting ?? 0) >= MAX_FOR_USER) throw tooMany();
  }

  /** Runs the check when a slot is free. Throws OVERLOADED if too many logins are waiting. */
  async check(attempt: LogInAttempt, verify: () => Promise<boolean>): Promise<boolean> {
    const { machine, mark, isKnown = false } = attempt;
    const line = this.#lineOf(keyOf(attempt));
    this.requireRoom(attempt);
    const isGuess = !isKnown && !line.wrong.includes(mark);
    line.waiting++;
    if (isGuess) line.waitingGuesses++;
    const before = line.tail;
    const done = deferred<void>();
    line.tail = done.promise;
    // A password that gets no slot counts as wrong, because the client has learned that it is not in the cache.
    let isRight = isKnown;
    try {
      await before;
      const delayMs = line.freeAtMs - this.#clock.monotonicMs();
      if (delayMs > 0) await sleep(this.#clock, delayMs);
      isRight ||= await this.#inTurn(machine, verify);
      if (!isRight && isGuess) line.wrong = [mark, ...line.wrong].slice(0, MAX_WRONG_KEPT);
      return isRight;
    } finally {
      // The requests of a working sender must not end the delay for guesses from its host.
      if (!isKnown) this.#note(line, isRight);
      if (isGuess) {
        line.waitingGuesses--;
        line.guessDelayEndMs = line.freeAtMs;
      }
      line.waiting--;
      done.resolve();
    }
  }

  #lineOf(key: string): Line {
    const line = this.#lines.get(key) ?? newLine();
    this.#lines.delete(key);
    this.#lines.set(key, line);
    const [oldest] = this.#lines.keys();
    if (this.#lines.size > MAX_LINES && oldest !== undefined) this.#lines.delete(oldest);
    return line;
  }

  #note(line: Line, isRight: boolean): void {
    line.failures = isRight ? 0 : line.failures + 1;
    const slow = line.failures - FREE_FAILURES;
    const delayMs = slow < 0 ? 0 : Math.min(MAX_DELAY_MS, FIRST_DELAY_MS * 2 ** slow);
    line.freeAtMs = this.#clock.monotonicMs() + delayMs;
  }

  async #inTurn<T>(machine: string, act: () => Promise<T>): Promise<T> {
    if (this.#checks < MAX_CHECKS) this.#checks++;
    else await this.#turn(machine); // a finished check passes its slot on
    try {
      return await act();
    } finally {
      this.#handOn();
    }
  }

  #turn(machine: string): Promise<void> {
    const waiting = this.#waiting.get(machine) ?? [];
    if (waiting.length >= MAX_OF_MACHINE || (waiting.length === 0 && this.#waiting.size >= MAX_MACHINES))
      throw tooMany();
    const turn = deferred<void>();
    waiting.push(turn);
    this.#waiting.set(machine, waiting);
    return turn.promise;
  }

  #handOn(): void {
    const [next] = this.#waiting;
    if (next === undefined) {
      this.#checks--;
      return;
    }
    const [machine, waiting] = next;
    const turn = waiting.shift();
    this.#waiting.delete(machine);
    if (waiting.length > 0) this.#waiting.set(machine, waiting);
    turn?.resolve();
  }
}

function keyOf({ machine, user }: LogInAttempt): string {
  return JSON.stringify([machine, user]);
}

function newLine(): Line {
  return {
    tail: Promise.resolve(),
    waiting: 0,
    failures: 0,
    freeAtMs: 0,
    wrong: [],
    waitingGuesses: 0,
    guessDelayEndMs: 0,
  };
}

function tooMany(): RingtideError {
  return new RingtideError("OVERLOADED", "too many logins are waiting: retry later");
}
