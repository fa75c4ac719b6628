import { RingtideError } from "@ringtide/common";

const SCHEMES = ["file:", "s3:", "hdfs:"];
/** The meta group rejects longer strings. */
const MAX_LENGTH = 2000;

/**
 * Resolves a bare `/path` against the default store, such as `file://`, and `hdfs:///path` if that is HDFS. `C:\path` is
 * accepted on every platform, because the SyncTool may run on another machine.
 */
export function withStore(place: string, defaultStore: string): string {
  if (/^[a-z]:[/\\]/i.test(place))
    return withStore(`/${place.charAt(0).toUpperCase()}${place.slice(1).replaceAll("\\", "/")}`, "file://");
  if (place.startsWith("/")) return `${defaultStore}${place.split("/").map(encodeURIComponent).join("/")}`;
  return defaultStore.startsWith("hdfs:") ? place.replace(/^hdfs:\/\/(?=\/)/, () => defaultStore) : place;
}

/**
 * Returns the canonical URL of a destination, without `..` or a trailing slash, or throws if it is invalid. The error
 * never repeats a password from the input.
 */
export function destinationUrl(text: string): string {
  if (/^[^/]*\/\/[^/]*@|^[^/]*\/\/[^/:]*:[^/]*[^\d/].*@/s.test(text) || /[?#]/.test(text))
    throw refused(
      "the destination must not contain a user, password, key or parameter, which others could read. The SyncTool reads credentials from its environment",
    );
  const url = URL.parse(text);
  if (url === null || !SCHEMES.includes(url.protocol) || !text.includes("//"))
    throw refused(`${text} is not a valid destination: use /path, file:///path, s3://bucket/path or hdfs://host/path`);
  if (url.protocol === "file:" && url.host !== "") throw refused(`${text} includes a host name: use file:///path`);
  if (url.protocol === "s3:" && url.host === "") throw refused(`${text} has no bucket name`);
  const names = url.pathname.split("/").filter((name) => name !== "");
  const whole = `${url.protocol}//${url.host}${names.map((name) => `/${encodeURIComponent(nameOf(name, text))}`).join("")}`;
  if (whole.length > MAX_LENGTH) throw refused(`the destination URL is longer than ${MAX_LENGTH} characters`);
  return whole;
}

function nameOf(encoded: string, text: string): string {
  let name: string;
  try {
    name = decodeURIComponent(encoded);
  } catch {
    throw refused(`${text} has an invalid % escape: write a literal % as %25`);
  }
  if (/[/\\\p{Cc}]/u.test(name)) throw refused(`${text} has a slash or a control character in a directory name`);
  return name;
}

/** All URLs must be canonical; see `destinationUrl`. */
export function requireAllowedDestination(destination: string, allowed: readonly string[]): void {
  if (allowed.some((root) => `${destination}/`.startsWith(`${root}/`))) return;
  throw refused(
    `${destination} is outside the SyncTool's allowed destinations: ${allowed.join(", ")}. Add it to destinations in synctool.properties`,
  );
}

function refused(message: string): RingtideError {
  return new RingtideError("EXPORT_REFUSED", message);
}
