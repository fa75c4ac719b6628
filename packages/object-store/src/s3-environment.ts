import { RingtideError } from "@ringtide/common";
import { type Environment, variableIn } from "./environment.ts";
import { type Profile, profileIn } from "./s3-profile.ts";
import type { S3Credentials, S3Place } from "./s3-store.ts";

/* Resolves region, endpoint and credentials with the precedence of the AWS SDKs. */

const DEFAULT_REGION = "us-east-1";
/** A profile with one of these settings and no keys must not fall back to the role of the machine. */
const OTHER_IDENTITY = ["role_arn", "sso_session", "sso_start_url", "credential_process"];

/** Resolves a bucket's region and endpoint. */
export async function placeIn(bucket: string, folder: string, environment: Environment): Promise<S3Place> {
  const profile = await profileIn(environment);
  const region =
    variableIn(environment, "AWS_REGION") ??
    variableIn(environment, "AWS_DEFAULT_REGION") ??
    profile.settings["region"] ??
    DEFAULT_REGION;
  const domain = region.startsWith("cn-") ? "amazonaws.com.cn" : "amazonaws.com";
  const [source, endpoint] = configuredEndpoint(environment, profile) ?? [
    "the region",
    `https://s3.${region}.${domain}`,
  ];
  if (!/^https?:\/\//i.test(endpoint) || !URL.canParse(endpoint))
    throw new RingtideError("CONFIG_INVALID_VALUE", `${source}: ${endpoint} is not a URL with http:// or https://`);
  return { endpoint: endpoint.replace(/\/+$/, ""), region, bucket, folder };
}

function configuredEndpoint(
  environment: Environment,
  { name, settings, config }: Profile,
): readonly [source: string, url: string] | undefined {
  const ignores =
    variableIn(environment, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS") ?? settings["ignore_configured_endpoint_urls"];
  if (ignores?.toLowerCase() === "true") return undefined;
  for (const variable of ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"]) {
    const url = variableIn(environment, variable);
    if (url !== undefined) return [variable, url];
  }
  const title = settings["services"] && `services ${settings["services"]}`;
  const services = title === undefined ? {} : config.get(title);
  if (services === undefined)
    throw new RingtideError(
      "CONFIG_INVALID_VALUE",
      `the AWS profile ${name} refers to [${title}], which does not exist`,
    );
  // The SDKs ignore the last setting, but several other S3 providers document it.
  const url = services["s3.endpoint_url"] ?? settings["endpoint_url"] ?? settings["s3.endpoint_url"];
  return url === undefined ? undefined : [`endpoint_url of the AWS profile ${name}`, url];
}

/**
 * Takes key, secret and token from the first source that has a key. If that has no secret, the others complete it.
 * Credentials are never read from the command line, where other users of the machine could see them.
 */
export async function credentialsIn(
  environment: Environment,
  role?: { credentials(): Promise<S3Credentials | undefined> },
): Promise<S3Credentials> {
  const fromEnvironment: Lookup = (name) => variableIn(environment, name.toUpperCase());
  const inEnvironment = keysIn(fromEnvironment);
  if (inEnvironment !== undefined) return inEnvironment;
  const profile = await profileIn(environment);
  const sources = [
    fromEnvironment,
    ...profile.sources.map(
      ({ section }): Lookup =>
        (name) =>
          section[name],
    ),
  ];
  const first = sources.find((read) => read("aws_access_key_id") !== undefined);
  if (first !== undefined) {
    const fromAny: Lookup = (name) => sources.map((read) => read(name)).find((value) => value !== undefined);
    const keys = keysIn(first) ?? keysIn(fromAny);
    if (keys !== undefined) return keys;
    throw new RingtideError(
      "UNAUTHENTICATED",
      `the access key for S3 has no secret: set AWS_SECRET_ACCESS_KEY, or aws_secret_access_key in the profile ${profile.name}`,
    );
  }
  refuseSettings(profile, OTHER_IDENTITY);
  const ofRole = await role?.credentials();
  if (ofRole !== undefined) return ofRole;
  throw new RingtideError(
    "UNAUTHENTICATED",
    `no credentials for S3: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE with a profile in ~/.aws/credentials, or AWS_EC2_METADATA_SERVICE_ENDPOINT for an instance role${profile.skipped}`,
  );
}

type Lookup = (name: string) => string | undefined;

function keysIn(read: Lookup): S3Credentials | undefined {
  const accessKeyId = read("aws_access_key_id");
  if (accessKeyId === undefined) return undefined;
  const [secretAccessKey, sessionToken] = [read("aws_secret_access_key"), read("aws_session_token")];
  if (secretAccessKey === undefined) return undefined;
  return { accessKeyId, secretAccessKey, ...(sessionToken !== undefined && { sessionToken }) };
}

/** Rejects unsupported settings. Falling back to the next source would use an identity that the user did not choose. */
function refuseSettings({ name, settings }: Profile, keys: readonly string[]): void {
  const key = keys.find((one) => settings[one] !== undefined);
  if (key !== undefined)
    throw new RingtideError(
      "UNAUTHENTICATED",
      `the AWS profile ${name} gets its credentials through ${key}, which Ringtide does not support: use a profile with keys, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`,
    );
}
