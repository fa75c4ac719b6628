/*
 * Removes passwords and tokens from text that is saved or shared. The node's `withoutPasswords` is not enough for the text of a
 * tab: the node may be away, and a password may be in a comment, or follow a statement whose semicolon is missing.
 */

/** Unlike `'***'`, this does not parse, so running the saved statement cannot set a wrong password. */
export const NO_PASSWORD = "/* password not saved */";

const USER_STATEMENT = [
  // The character classes tolerate a typo in one of the two keywords.
  String.raw`(?:create|alter)\s+(?:[user]{3,5}|\wser|u\wer|us\wr|use\w)\b`,
  String.raw`[creatl]{4,7}(?:\s|/\*[^*]*\*/)+user\b`,
  String.raw`user(?=\s+(?!like|regexp|contains|between|as\b)\w+\s+['"])`,
].join("|");
/** Matches the text before a password. A quoted user name is not part of it, because it may be the password. */
const BEFORE_PASSWORD = new RegExp(
  String.raw`(?<![\w.])(?:(?:${USER_STATEMENT})(?:\s+\w+\b)?(?:\s+set\b)?(?:\s+password\b)?` +
    String.raw`|set\s+password\b|passw\w*(?=\s+['"]))`,
  "gi",
);
/** Only a semicolon at the end of a line ends the statement, since one inside a line may be part of the password. */
const REST_OF_STATEMENT = /(?:[^;'"]+|'(?:[^'\\]+|\\.)*'?|"(?:[^"\\]+|\\.)*"?|;(?![ \t]*$))*/msy;
const REST_OF_COMMENT = /.*(?:\n[ \t]*--.*)*/y;
/** The form that `isToken` accepts on the node. */
const TOKEN = /rt_[0-9A-Za-z]{40,}/g;

export function withoutPasswords(typed: string): string {
  const text = typed.replace(TOKEN, "rt_***");
  let kept = "";
  let at = 0;
  for (const { index, 0: head } of text.matchAll(BEFORE_PASSWORD)) {
    if (index < at) continue;
    const isComment = /^\s*--/.test(text.slice(text.lastIndexOf("\n", index) + 1, index));
    const pattern = isComment ? REST_OF_COMMENT : REST_OF_STATEMENT;
    const end = index + head.length;
    pattern.lastIndex = end;
    const rest = pattern.exec(text)?.[0].trimEnd() ?? "";
    kept += text.slice(at, end) + (rest === "" ? "" : ` ${NO_PASSWORD}`);
    at = end + rest.length;
  }
  return kept + text.slice(at);
}
