import { SqlError, SqlState } from "../base/errors.ts";
import { positionAt, type Token, tokenize } from "../base/tokens.ts";

/** The tokens of one statement, and the parser's place in them. */
export class TokenStream {
  /** The text of the whole message, to which the positions of errors refer. */
  readonly source: string;
  readonly tokens: Token[] = [];
  index = 0;

  constructor(source: string) {
    this.source = source;
  }

  get next(): Token | undefined {
    return this.tokens[this.index];
  }

  /** Consumes and returns the first phrase that matches. A phrase has keywords and symbols, separated by spaces. */
  accept(...phrases: readonly string[]): string | undefined {
    const matches = (word: string, offset: number): boolean => keywordOf(this.tokens[this.index + offset]) === word;
    const found = phrases.find((phrase) => phrase.split(" ").every(matches));
    this.index += found?.split(" ").length ?? 0;
    return found;
  }

  take(...kinds: readonly Token["kind"][]): string | undefined {
    return this.next !== undefined && kinds.includes(this.next.kind) ? this.tokens[this.index++]?.text : undefined;
  }

  name(): string {
    return this.take("word", "name") ?? this.fail();
  }

  list<T>(separator: string, item: () => T): T[] {
    const items = [item()];
    while (this.accept(separator)) items.push(item());
    return items;
  }

  fail(): never {
    const { next, source } = this;
    const place = next === undefined ? "end of input" : `or near "${source.slice(next.start, next.end)}"`;
    const position = positionAt(source, next?.start ?? this.tokens.at(-1)?.end ?? 0);
    throw new SqlError(SqlState.syntaxError, `syntax error at ${place}`, { position });
  }
}

/** The text of a word or a symbol, and `_` for any other token. */
export function keywordOf(token: Token | undefined): string {
  return token?.kind === "word" || token?.kind === "symbol" ? token.text : "_";
}

/** Omits empty statements, but returns one if there is no other. */
export function splitStatements(source: string): [TokenStream, ...TokenStream[]] {
  const all = [new TokenStream(source)];
  for (const token of tokenize(source)) {
    if (keywordOf(token) === ";") all.push(new TokenStream(source));
    else all.at(-1)?.tokens.push(token);
  }
  const [first = new TokenStream(source), ...others] = all.filter(({ tokens }) => tokens.length > 0);
  return [first, ...others];
}
