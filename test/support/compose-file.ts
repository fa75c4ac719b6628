import { readFileSync } from "node:fs";
import { parse } from "yaml";
import { PROJECT } from "./scripts.ts";

interface Service {
  readonly command: readonly string[];
  readonly ports?: readonly string[];
  readonly volumes: readonly string[];
  readonly restart?: string;
  readonly depends_on?: Readonly<Record<string, unknown>>;
}

type Services = Readonly<Record<string, Service> & Record<"secret" | "node1", Service>>;

/** The services of docker-compose.yml. */
export const SERVICES: Services = (
  parse(readFileSync(`${PROJECT}/docker-compose.yml`, "utf8"), { merge: true }) as { readonly services: Services }
).services;
