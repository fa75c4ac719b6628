import { readFile } from "node:fs/promises";
import { type Clock, RingtideError, utf8Text } from "@ringtide/common";
import { callHttp, isTransient } from "@ringtide/common/node/http";
import { type Environment, variableIn } from "./environment.ts";
import { unanswered } from "./s3-answers.ts";
import type { S3Credentials } from "./s3-store.ts";

/** The credentials endpoint for the containers of an ECS task. */
const ECS = "http://169.254.170.2";
/** The platform issues new credentials at least this long before the old ones expire. */
const RENEW_BEFORE_MS = 5 * 60_000;
const TOKEN_SECONDS = 60;

/**
 * Fetches the temporary credentials of an instance or container role. The metadata service is contacted only if the
 * environment names it, because outside the platform anyone could answer at its address.
 */
export class MachineRole {
  readonly #environment: Environment;
  readonly #clock: Pick<Clock, "wallMs">;
  #known: { readonly credentials: S3Credentials; readonly endMs: number } | undefined;

  constructor(environment: Environment, clock: Pick<Clock, "wallMs">) {
    this.#environment = environment;
    this.#clock = clock;
  }

  /** Returns undefined if the environment names no metadata service. */
  async credentials(): Promise<S3Credentials | undefined> {
    if (this.#known !== undefined && this.#clock.wallMs() < this.#known.endMs - RENEW_BEFORE_MS)
      return this.#known.credentials;
    const text = (await this.#ofContainer()) ?? (await this.#ofInstance());
    this.#known = text === undefined ? undefined : credentialsOf(text);
    return this.#known?.credentials;
  }

  async #ofContainer(): Promise<string | undefined> {
    const read = (name: string) => variableIn(this.#environment, `AWS_CONTAINER_${name}`);
    const path = read("CREDENTIALS_RELATIVE_URI");
    const url = path === undefined ? read("CREDENTIALS_FULL_URI") : `${ECS}${path}`;
    if (url === undefined) return undefined;
    const file = read("AUTHORIZATION_TOKEN_FILE");
    const token = file === undefined ? read("AUTHORIZATION_TOKEN") : await tokenIn(file);
    return ask("GET", url, token === undefined ? {} : { authorization: token });
  }

  /** Uses version 2 of the EC2 instance metadata service. */
  async #ofInstance(): Promise<string | undefined> {
    const endpoint = variableIn(this.#environment, "AWS_EC2_METADATA_SERVICE_ENDPOINT")?.replace(/\/+$/, "");
    if (endpoint === undefined || this.#environment["AWS_EC2_METADATA_DISABLED"]?.toLowerCase() === "true")
      return undefined;
    const lifetime = { "x-aws-ec2-metadata-token-ttl-seconds": String(TOKEN_SECONDS) };
    const headers = { "x-aws-ec2-metadata-token": await ask("PUT", `${endpoint}/latest/api/token`, lifetime) };
    const roles = `${endpoint}/latest/meta-data/iam/security-credentials/`;
    return ask("GET", `${roles}${await ask("GET", roles, headers)}`, headers);
  }
}

async function tokenIn(path: string): Promise<string> {
  const text = await readFile(path, "utf8").catch((error: Error) => {
    throw new RingtideError("DISK_DENIED", `AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: ${error.message}`, {
      cause: error,
    });
  });
  return text.trim();
}

async function ask(method: string, url: string, headers: Readonly<Record<string, string>>): Promise<string> {
  if (!URL.canParse(url))
    throw new RingtideError("CONFIG_INVALID_VALUE", `role credentials endpoint: ${url} is not a valid URL`);
  // Name only the host: the path of a container's credentials is a secret.
  const what = `role credentials from ${new URL(url).host}`;
  const { status, bytes } = await callHttp({ method, url: new URL(url), headers }).catch((error: unknown) => {
    throw unanswered(what, error);
  });
  if (status === 200) return utf8Text(bytes).trim();
  if (isTransient(status)) throw new RingtideError("NET_UNREACHABLE", `${what}: status ${status}`);
  throw new RingtideError("UNAUTHENTICATED", `${what}: status ${status}. Give the machine a role with access to S3`);
}

function credentialsOf(text: string): { readonly credentials: S3Credentials; readonly endMs: number } {
  const { AccessKeyId: accessKeyId, SecretAccessKey: secretAccessKey, Token: token, Expiration: end } = fieldsOf(text);
  if (typeof accessKeyId !== "string" || typeof secretAccessKey !== "string")
    throw new RingtideError("UNAUTHENTICATED", "the response of the role credentials endpoint has no credentials");
  const credentials = { accessKeyId, secretAccessKey, ...(typeof token === "string" && { sessionToken: token }) };
  // Without a valid expiration time, the next call fetches the credentials again.
  return { credentials, endMs: typeof end === "string" ? Date.parse(end) : 0 };
}

function fieldsOf(text: string): Readonly<Record<string, unknown>> {
  try {
    return { ...(JSON.parse(text) as object) };
  } catch {
    // The parser's message would quote the text, which may contain secrets.
    throw new RingtideError("UNAUTHENTICATED", "the response of the role credentials endpoint is not JSON");
  }
}
