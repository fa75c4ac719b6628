/* Settings and typed text in the browser's local storage, which a browser may refuse or find full. */

const PREFIX = "ringtide.";

/** Returns undefined if nothing valid is stored. `isValid` guards against what another release has left. */
export function readStored<T>(key: string, isValid: (value: unknown) => value is T): T | undefined {
  try {
    const value: unknown = JSON.parse(localStorage.getItem(PREFIX + key) ?? "null");
    return isValid(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** Returns false if the browser did not store the value. */
export function writeStored(key: string, value: unknown): boolean {
  try {
    localStorage.setItem(PREFIX + key, JSON.stringify(value));
    return true;
  } catch {
    return false;
  }
}
