/* Corrections are the flags of `import-csv`, because the importer's messages name them. Each is `--name=value`. */

const VALUE = String.raw`(?:'[^']*'(?:\\''[^']*')*|"[^"]*"|(?!--[a-z])[^\s,;'"]*[^\s,;'".])`;
const FLAG = `(?:--name-columns|--overwrite|(?:--[a-z-]+|-tp) ${VALUE})`;
/** Advice that ends with its flags. `as in --zone Europe/Berlin` is only an example. */
const ADVICE = new RegExp(
  String.raw`(?<=(?:pass|pass one of|confirm that with|import (?:again )?with|specify the offset:| or|,) )${FLAG}(?: ${FLAG})*(?=$|[.,]| or | and \d)|--name-columns(?= stores)`,
  "g",
);

/** Splits typed flags, such as `--null 'No data' -tp s`, as a shell would. */
export function flagsOf(text: string): readonly string[] {
  const flags: string[] = [];
  for (const word of text.match(/(?:'[^']*'|"[^"]*"|\\'|\S)+/g) ?? []) {
    const plain = word.replaceAll(/'([^']*)'|"([^"]*)"|\\(')/g, "$1$2$3");
    const last = flags.at(-1);
    const isValue = last !== undefined && !last.includes("=") && !/^--[a-z]/.test(word) && word !== "-tp";
    if (isValue) flags[flags.length - 1] = `${last}=${plain}`;
    else flags.push(plain === "-tp" ? "--timestamp-precision" : plain);
  }
  return flags;
}

/** The reverse of `flagsOf`. */
export function flagsText(flags: readonly string[]): string {
  const quoted = (value: string): string =>
    /^(?!--[a-z])[^\s'"]+$/.test(value) ? value : `'${value.replaceAll("'", String.raw`'\''`)}'`;
  return flags.map((flag) => flag.replace(/=(.*)/s, (_, value: string) => ` ${quoted(value)}`)).join(" ");
}

export function nameOf(flag: string): string {
  return flag.replace(/^--|=.*/gs, "");
}

export function flagValue(flags: readonly string[], name: string): string {
  return flags.findLast((flag) => nameOf(flag) === name)?.slice(name.length + 3) ?? "";
}

/** Returns the alternatives that a message advises, each as the text of one or more flags. */
export function adviceIn(message: string): readonly string[] {
  return [...new Set(message.match(ADVICE))];
}
