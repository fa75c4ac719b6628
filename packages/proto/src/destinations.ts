import { RingtideError } from "@ringtide/common";

const SCHEMES = ["file:", "s3:", "hdfs:"];
/** The meta group takes no longer texts. */
const MAX_LENGTH = 2000;

/** A bare `/path` is in the default store, such as `file://`. So is `hdfs:///path`, if that is HDFS. */
export function withStore(place: string, defaultStore: string): string {
  if (place.startsWith("/")) return `${defaultStore}${place.split("/").map(encodeURIComponent).join("/")}`;
  return defaultStore.startsWith("hdfs:") ? place.replace(/^hdfs:\/\/(?=\/)/, () => defaultStore) : place;
}

/**
 * The one form of a destination: without `..`, and without a slash at its end. Refuses what is no place to write to. The
 * message has no password that the text has.
 */
export function destinationUrl(text: string): string {
  if (/^[^/]*\/\/[^/]*@|^[^/]*\/\/[^/:]*:[^/]*[^\d/].*@/s.test(text) || /[?#]/.test(text))
    throw refused(
      "the destination has a user, password, key or parameter, which others could read. The SyncTool takes credentials from its environment",
    );
  const url = URL.parse(text);
  if (url === null || !SCHEMES.includes(url.protocol) || !text.includes("//"))
    throw refused(`${text} is none of /folder, file:///folder, s3://bucket/folder and hdfs://host/folder`);
  if (url.protocol === "file:" && url.host !== "") throw refused(`${text} names a machine: write file:///folder`);
  if (url.protocol === "s3:" && url.host === "") throw refused(`${text} names no bucket`);
  const names = url.pathname.split("/").filter((name) => name !== "");
  const whole = `${url.protocol}//${url.host}${names.map((name) => `/${encodeURIComponent(nameOf(name, text))}`).join("")}`;
  if (whole.length > MAX_LENGTH) throw refused(`the URL of the destination has more than ${MAX_LENGTH} characters`);
  return whole;
}

function nameOf(encoded: string, text: string): string {
  let name: string;
  try {
    name = decodeURIComponent(encoded);
  } catch {
    throw refused(`${text} has a % that stands for nothing: write %25`);
  }
  if (/[/\\\p{Cc}]/u.test(name)) throw refused(`${text} has a slash or a control character in the name of a folder`);
  return name;
}

/** Both are as `destinationUrl` gives them. */
export function requireAllowedDestination(destination: string, allowed: readonly string[]): void {
  if (allowed.some((root) => `${destination}/`.startsWith(`${root}/`))) return;
  throw refused(
    `${destination} lies outside of the places that the SyncTool may write to: ${allowed.join(", ")}. Add it to destinations in synctool.properties`,
  );
}

function refused(message: string): RingtideError {
  return new RingtideError("EXPORT_REFUSED", message);
}
