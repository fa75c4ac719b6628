/** Hashes and verifies passwords. A credential is a salted hash with its parameters. */
export interface Passwords {
  /**
   * Hashes a password, which takes at least 100 ms, off the event loop. To upgrade an outdated credential, pass it as
   * `before`: `isSamePassword` then holds for the old and the new one.
   */
  credentialOf(password: string, before?: string): Promise<string>;
  /** True if the credential was created with weaker parameters than the current ones. */
  isOutdated(credential: string): boolean;
  /** Checks a password against a credential. It is as slow as creating the credential. */
  verify(password: string, credential: string): Promise<boolean>;
  /**
   * Returns a short keyed hash of these strings that is stable for the life of the process. It cannot be reversed, or
   * computed by another process.
   */
  markOf(...texts: readonly string[]): string;
  /** Returns the SHA-256 of a token. A random value needs neither a salt nor a slow hash. */
  hashOfToken(token: string): string;
}
