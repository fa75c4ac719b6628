/** The action for a line that begins with a backslash. */
export type Command =
  | { readonly kind: "help" | "leave" }
  | { readonly kind: "run"; readonly sql: string }
  /** Show the series at and below a path. */
  | { readonly kind: "describe"; readonly path: string }
  /** Undefined: plot the last query. */
  | { readonly kind: "plot"; readonly sql: string | undefined }
  /** `rest`: how the file is read, or the query whose rows it gets. */
  | { readonly kind: "import" | "export"; readonly file: string; readonly rest: string }
  /** Undefined: switch to the other state. */
  | { readonly kind: "pager"; readonly isOn: boolean | undefined }
  | { readonly kind: "unknown"; readonly message: string };

/**
 * For each command, the beginning of the statement that its arguments continue. Tab completes the arguments with it.
 */
export const COMMANDS: ReadonlyMap<string, string> = new Map([
  ["\\?", ""],
  ["\\d", "SHOW TIMESERIES "],
  ["\\dd", "SHOW DEVICES "],
  ["\\export", ""],
  ["\\import", ""],
  ["\\l", "SHOW DATABASES "],
  ["\\pager", ""],
  ["\\plot", ""],
  ["\\q", ""],
]);

export const HELP = `Statements end with a semicolon. Tab completes keywords and paths. Ctrl-C cancels what runs, or what is typed.
  SELECT LAST * FROM root.x;          the newest values below a path
  SELECT * FROM root.x LIMIT 10;      the first rows
The language: docs/sql.md

Short forms, on one line and without a semicolon:
  \\l [PATH]         databases (storage groups)
  \\dd [PATH]        devices
  \\d PATH           the series of a device, or below a path; without a path: devices
  \\plot SELECT ...  draws the answer; alone: that of the last SELECT
  \\import FILE [INTO DEVICE] [FLAGS]
                    imports a CSV file: docs/csv.md
  \\export FILE [--for-spreadsheets] SELECT ...
                    writes the answer to a CSV file
  \\pager [on|off]   whether long answers go through a pager
  \\?                this text; also: help
  \\q                leaves; also: exit, quit, Ctrl-D
`;

/** Parses a line that begins with a backslash. */
export function commandOf(line: string): Command {
  const text = line.trim().replace(/;$/, "");
  const name = /^\S+/.exec(text)?.[0] ?? "";
  const rest = text.slice(name.length).trim();
  switch (name) {
    case "\\?":
      return { kind: "help" };
    case "\\q":
      return { kind: "leave" };
    case "\\l":
      return { kind: "run", sql: `SHOW DATABASES ${rest}`.trim() };
    case "\\dd":
      return { kind: "run", sql: `SHOW DEVICES ${rest}`.trim() };
    case "\\d":
      return rest === "" ? { kind: "run", sql: "SHOW DEVICES" } : { kind: "describe", path: rest };
    case "\\plot":
      return { kind: "plot", sql: rest === "" ? undefined : rest };
    case "\\import":
      return fileCommand("import", rest);
    case "\\export":
      return fileCommand("export", rest);
    case "\\pager":
      if (rest === "") return { kind: "pager", isOn: undefined };
      if (rest === "on" || rest === "off") return { kind: "pager", isOn: rest === "on" };
      return { kind: "unknown", message: `\\pager takes on or off, not '${rest}'` };
    default:
      return { kind: "unknown", message: `${name} is no command; \\? lists them` };
  }
}

/** A name with blanks stands in quotes. */
function fileCommand(kind: "import" | "export", text: string): Command {
  const [, single, double, bare, rest = ""] = /^(?:'([^']+)'|"([^"]+)"|(\S+))\s*(.*)$/s.exec(text) ?? [];
  const file = single ?? double ?? bare;
  const isWhole = kind === "import" || (rest !== "" && !/^select$/i.test(bare ?? ""));
  if (file !== undefined && isWhole) return { kind, file, rest };
  return { kind: "unknown", message: `write \\${kind} FILE ${kind === "import" ? "[INTO DEVICE]" : "SELECT ..."}` };
}
