/**
 * Generates TypeScript from a Thrift IDL file: an interface and a `Type` for each struct, and the service's methods. It
 * supports only the subset of the language that `proto/iotdb.thrift` uses.
 */
export function generate(idl: string, origin: string): string {
  const lines = idl.split("\n").map((line) => line.replace(/\s*\/\/.*$/, "").trim());
  const structs: string[] = [];
  const methods: string[] = [];
  let open: { readonly name: string; readonly isService: boolean; readonly fields: Field[] } | undefined;
  for (const [i, line] of lines.entries()) {
    const begin = /^(struct|service) (\w+) \{$/.exec(line);
    if (begin !== null) open = { name: begin[2] ?? "", isService: begin[1] === "service", fields: [] };
    else if (line === "}" && open !== undefined) {
      if (!open.isService) structs.push(structText(open.name, open.fields));
      open = undefined;
    } else if (open?.isService === true && line !== "") methods.push(methodText(line, i));
    else if (open !== undefined && line !== "") open.fields.push(fieldOf(line, i));
    else if (line !== "") throw unknown(line, i);
  }
  const code = [...structs, `export const METHODS = {\n${methods.join("")}};\n`].join("\n");
  const used = HELPERS.filter((name) => new RegExp(`\\b${name}\\(|, ${name}[,)]|\\(${name}[,)]`).test(code));
  return `// Generated from ${origin}.\nimport { ${[...used, "type Type"].join(", ")} } from "@ringtide/thrift";\n\n${code}`;
}

const HELPERS = ["binary", "bool", "byte", "field", "i32", "i64", "list", "map", "method", "string", "struct"];

interface Field {
  readonly id: string;
  readonly presence: string;
  readonly type: string;
  readonly name: string;
}

function fieldOf(text: string, line: number): Field {
  const match = /^(\d+): (?:(required|optional) )?(.+) (\w+)$/.exec(text);
  if (match === null) throw unknown(text, line);
  const [, id = "", presence = "required", type = "", name = ""] = match;
  return { id, presence, type, name };
}

function unknown(text: string, line: number): Error {
  return new Error(`cannot parse line ${line + 1} of the IDL: ${text}`);
}

function structText(name: string, fields: readonly Field[]): string {
  const members = fields.map(
    ({ name: field, type, presence }) =>
      `  readonly ${field}${presence === "optional" ? "?" : ""}: ${typeText(type)}${presence === "optional" ? " | undefined" : ""};\n`,
  );
  return `export interface ${name} {\n${members.join("")}}\nexport const ${name}: Type<${name}> = ${structValue(name, fields)};\n`;
}

function structValue(name: string, fields: readonly Field[]): string {
  const items = fields.map(
    ({ id, name: field, type, presence }) => `  field(${id}, "${field}", ${valueText(type)}, "${presence}"),\n`,
  );
  return `struct("${name}", () => [\n${items.join("")}])`;
}

function methodText(text: string, line: number): string {
  const match = /^(\w+) (\w+)\((.*)\)$/.exec(text);
  if (match === null) throw unknown(text, line);
  const [, result = "", name = "", list = ""] = match;
  const fields = list === "" ? [] : list.split(/, (?=\d+: )/).map((each) => fieldOf(each, line));
  const members = fields.map(({ name: field, type }) => `readonly ${field}: ${typeText(type)}`).join("; ");
  return `  ${name}: method(${structValue(name, fields).replace("struct(", `struct<{ ${members} }>(`)}, ${valueText(result)}),\n`;
}

const SCALARS: Readonly<Record<string, string>> = {
  bool: "boolean",
  byte: "number",
  i32: "number",
  i64: "bigint",
  string: "string",
  binary: "Uint8Array",
};

/** The TypeScript type of an IDL type. */
function typeText(type: string): string {
  const list = /^list<(.+)>$/.exec(type);
  if (list !== null) return `readonly ${wrapped(typeText(list[1] ?? ""))}[]`;
  const map = /^map<string, (.+)>$/.exec(type);
  if (map !== null) return `ReadonlyMap<string, ${typeText(map[1] ?? "")}>`;
  return SCALARS[type] ?? type;
}

function wrapped(type: string): string {
  return type.startsWith("readonly ") ? `(${type})` : type;
}

/** The `Type` value of an IDL type. */
function valueText(type: string): string {
  const list = /^list<(.+)>$/.exec(type);
  if (list !== null) return `list(${valueText(list[1] ?? "")})`;
  const map = /^map<string, (.+)>$/.exec(type);
  if (map !== null) return `map(${valueText(map[1] ?? "")})`;
  return type;
}
