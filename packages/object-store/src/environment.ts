export type Environment = Readonly<Record<string, string | undefined>>;

/** An empty variable counts as unset: Compose files and service units often pass on variables that have no value. */
export function variableIn(environment: Environment, name: string): string | undefined {
  return environment[name] || undefined;
}
