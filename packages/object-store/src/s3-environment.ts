import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { RingtideError } from "@ringtide/common";
import type { S3Credentials, S3Place } from "./s3-store.ts";

/** The variables of the process. */
export type Environment = Readonly<Record<string, string | undefined>>;
type Section = Readonly<Record<string, string>>;

const DEFAULT_REGION = "us-east-1";

/** Where a bucket is, as the variables and profiles say that all tools for S3 read. */
export async function placeIn(bucket: string, folder: string, environment: Environment): Promise<S3Place> {
  const profile = await profileOf(environment);
  const region = environment["AWS_REGION"] ?? environment["AWS_DEFAULT_REGION"] ?? profile["region"] ?? DEFAULT_REGION;
  const endpoint =
    environment["AWS_ENDPOINT_URL_S3"] ??
    environment["AWS_ENDPOINT_URL"] ??
    profile["endpoint_url"] ??
    `https://s3.${region}.amazonaws.com`;
  if (!URL.canParse(endpoint))
    throw new RingtideError("CONFIG_INVALID_VALUE", `AWS_ENDPOINT_URL: ${endpoint} is no URL`);
  return { endpoint: endpoint.replace(/\/+$/, ""), region, bucket, folder };
}

/** Credentials never come from a command line: others on the machine could see them. */
export async function credentialsIn(
  environment: Environment,
  role?: { credentials(): Promise<S3Credentials | undefined> },
): Promise<S3Credentials> {
  const profile = await profileOf(environment);
  const read = (name: string) => environment[name.toUpperCase()] ?? profile[name];
  const accessKeyId = read("aws_access_key_id");
  const secretAccessKey = read("aws_secret_access_key");
  const sessionToken = read("aws_session_token");
  if (accessKeyId !== undefined && secretAccessKey !== undefined)
    return { accessKeyId, secretAccessKey, ...(sessionToken !== undefined && { sessionToken }) };
  const ofRole = await role?.credentials();
  if (ofRole !== undefined) return ofRole;
  throw new RingtideError(
    "UNAUTHENTICATED",
    "no credentials for S3: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE with a profile in ~/.aws/credentials, or AWS_EC2_METADATA_SERVICE_ENDPOINT for the role of an instance",
  );
}

/** What the two files say of the chosen profile. */
async function profileOf(environment: Environment): Promise<Section> {
  const name = environment["AWS_PROFILE"] ?? "default";
  const folder = join(environment["HOME"] ?? homedir(), ".aws");
  const config = await sectionsIn(environment["AWS_CONFIG_FILE"] ?? join(folder, "config"));
  const secrets = await sectionsIn(environment["AWS_SHARED_CREDENTIALS_FILE"] ?? join(folder, "credentials"));
  const found = { ...config.get(`profile ${name}`), ...config.get(name), ...secrets.get(name) };
  if (environment["AWS_PROFILE"] !== undefined && Object.keys(found).length === 0)
    throw new RingtideError("CONFIG_INVALID_VALUE", `AWS_PROFILE: there is no profile ${name} in ${folder}`);
  return found;
}

async function sectionsIn(path: string): Promise<ReadonlyMap<string, Section>> {
  const text = await readFile(path, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return "";
    throw new RingtideError("DISK_DENIED", `${path} cannot be read: ${error.message}`, { cause: error });
  });
  const sections = new Map<string, Record<string, string>>();
  let section: Record<string, string> = {};
  for (const line of text.replace(/^\uFEFF/, "").split(/\r?\n/)) {
    const [, title] = /^\s*\[\s*(.+?)\s*\]/.exec(line) ?? [];
    const [, key, value] = /^\s*([\w.-]+)\s*=\s*(.*?)\s*$/.exec(line) ?? [];
    if (title !== undefined) {
      section = sections.get(title) ?? {};
      sections.set(title, section);
    } else if (key !== undefined && value !== undefined) section[key.toLowerCase()] = value;
  }
  return sections;
}
