import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { asRingtideError, RingtideError } from "@ringtide/common";
import { type Environment, variableIn } from "./environment.ts";

/** Nested settings are prefixed with their parent's name, as in `s3.endpoint_url`. Empty settings are omitted. */
type Section = Readonly<Record<string, string | undefined>>;

interface SharedFile {
  readonly path: string;
  /** Keyed by section header, such as `profile site`. */
  readonly sections: ReadonlyMap<string, Section>;
  /** Why the file could not be read, unless it does not exist. */
  readonly problem?: string;
}

/** The selected profile, from the AWS config and credentials files. */
export interface Profile {
  readonly name: string;
  /** The merged settings of both files. The credentials file takes precedence. */
  readonly settings: Section;
  /** The profile's section in each file, credentials file first. */
  readonly sources: readonly { readonly path: string; readonly section: Section }[];
  readonly config: SharedFile["sections"];
  /** For error messages: a sentence for each file that was skipped. */
  readonly skipped: string;
}

/** Rereads the files on each call, because other programs renew the credentials in them. */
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

/** Services often run without a readable home directory, so only a file named by a variable must be readable. */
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
  /** The last setting without a value. The lines indented below it are its nested settings. */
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
