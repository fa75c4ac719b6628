import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { asRingtideError, RingtideError } from "@ringtide/common";
import { type Environment, variableIn } from "./environment.ts";

/** A nested setting has the name of its parent in front, as in `s3.endpoint_url`. Empty settings are left out. */
type Section = Readonly<Record<string, string | undefined>>;

interface SharedFile {
  readonly path: string;
  /** By title, such as `profile site`. */
  readonly sections: ReadonlyMap<string, Section>;
  /** Why a file that may exist was not read. */
  readonly problem?: string;
}

/** What the shared files of AWS say about the selected profile. */
export interface Profile {
  readonly name: string;
  /** Of both files. The credentials file wins. */
  readonly settings: Section;
  /** The section of each file by itself, the credentials file first. */
  readonly sources: readonly { readonly path: string; readonly section: Section }[];
  /** The sections of the config file. */
  readonly config: SharedFile["sections"];
  /** For error messages: a sentence for each file that was skipped. */
  readonly skipped: string;
}

/** Reads the files at each call, because other programs renew the credentials in them. */
export async function profileIn(environment: Environment): Promise<Profile> {
  const selected = variableIn(environment, "AWS_PROFILE");
  const name = selected ?? "default";
  const config = await sharedFile(environment, "AWS_CONFIG_FILE", "config");
  const secrets = await sharedFile(environment, "AWS_SHARED_CREDENTIALS_FILE", "credentials");
  const skipped = [config, secrets].flatMap(({ problem }) => (problem === undefined ? [] : `. ${problem}`)).join("");
  const sections = [config.sections.get(name), config.sections.get(`profile ${name}`), secrets.sections.get(name)];
  if (selected !== undefined && sections.every((section) => section === undefined))
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `AWS_PROFILE: there is no profile ${name} in ${config.path} or ${secrets.path}${skipped}`,
    );
  const [bare, prefixed, secret = {}] = sections;
  const configured = { ...bare, ...prefixed };
  const sources = [
    { path: secrets.path, section: secret },
    { path: config.path, section: configured },
  ];
  return { name, settings: { ...configured, ...secret }, sources, config: config.sections, skipped };
}

/** Services often run without a readable home directory. So only a file that a variable names has to be readable. */
async function sharedFile(environment: Environment, variable: string, name: string): Promise<SharedFile> {
  const named = variableIn(environment, variable);
  let path = named ?? `~/.aws/${name}`;
  try {
    // homedir() throws for a user who has no entry in /etc/passwd.
    if (path.startsWith("~/")) path = join(variableIn(environment, "HOME") ?? homedir(), path.slice(1));
    return { path, sections: sectionsOf(await readFile(path, "utf8")) };
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === "ENOENT") return { path, sections: new Map() };
    const problem = `${path} cannot be read: ${asRingtideError(cause).message}`;
    if (named !== undefined) throw new RingtideError("DISK_DENIED", `${variable}: ${problem}`, { cause });
    return { path, sections: new Map(), problem };
  }
}

function sectionsOf(text: string): SharedFile["sections"] {
  const sections = new Map<string, Record<string, string>>();
  let section: Record<string, string> = {};
  /** A setting without a value. The lines that are indented below it are its nested settings. */
  let parent: { readonly key: string; readonly indent: number } | undefined;
  for (const whole of text.replace(/^\uFEFF/, "").split(/\r?\n/)) {
    const line = whole.replace(/(?:^|\s)[#;].*/, "").trimEnd();
    const title = /^\s*\[(.+?)\]/
      .exec(line)?.[1]
      ?.trim()
      .replace(/\s+/, " ")
      .replace(/"(.*)"$/, "$1");
    const [, indent = "", key, value = ""] = /^(\s*)([\w.-]+)\s*=\s*(.*)$/.exec(line) ?? [];
    if (title !== undefined) {
      section = sections.get(title) ?? {};
      sections.set(title, section);
      parent = undefined;
    } else if (key !== undefined) {
      if (parent !== undefined && indent.length <= parent.indent) parent = undefined;
      if (value !== "") section[(parent === undefined ? key : `${parent.key}.${key}`).toLowerCase()] = value;
      else parent ??= { key, indent: indent.length };
    }
  }
  return sections;
}
