import fc from "fast-check";

const UNQUOTED = ["a", "b", "5", "in", "and", "ä", "--", "--", "-", "&&", "&", "/", "+", ":", "%"];
const SPACES = ["\u00a0", "\u00a0", "\u3000", "\u2028", "\u202f", "\u0085"];
const QUOTED = ["/*", "*/", "*", ".", " ", ";", "'", '"', "`", "?", "(", ",", "\t", "\r", "😀"];

const joined = (pieces: readonly string[]) =>
  fc.array(fc.constantFrom(...pieces), { minLength: 1, maxLength: 5 }).map((chosen) => chosen.join(""));

/** Names that are made of what SQL could take for comments, operators and spaces. Most need no quotes in a path. */
export const ODD_NAME: fc.Arbitrary<string> = fc.oneof(
  { weight: 3, arbitrary: joined([...UNQUOTED, ...SPACES]) },
  { weight: 1, arbitrary: joined([...UNQUOTED, ...SPACES, ...QUOTED]) },
);
