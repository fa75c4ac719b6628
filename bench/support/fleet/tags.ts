import { seeded } from "../data-kinds.ts";

export type Tag = readonly [key: string, value: string];

/** The letters of each region's data centers. */
const REGIONS: readonly (readonly [string, string])[] = [
  ["us-east-1", "abce"],
  ["us-west-1", "ab"],
  ["us-west-2", "abc"],
  ["eu-west-1", "abc"],
  ["eu-central-1", "ab"],
  ["ap-southeast-1", "ab"],
  ["ap-southeast-2", "ab"],
  ["ap-northeast-1", "ac"],
  ["sa-east-1", "abc"],
];

export const hostName = (host: number): string => `host_${host}`;

/** Returns the number of the host in its name, or in the path of its device. */
export const hostOf = (name: string): number => Number(/host_(\d+)/.exec(name)?.[1]);

/** The ten tags of a host in TSBS, in the order of its lines, which is not sorted. */
export function tagsOf(host: number): Tag[] {
  const random = seeded(host + 1);
  const below = (limit: number): number => Math.floor(random() * limit);
  const oneOf = <T>(choices: ArrayLike<T>): T => choices[below(choices.length)] as T;
  const [region, letters] = oneOf(REGIONS);
  return [
    ["hostname", hostName(host)],
    ["region", region],
    ["datacenter", region + oneOf(letters)],
    ["rack", String(below(100))],
    ["os", oneOf(["Ubuntu16.10", "Ubuntu16.04LTS", "Ubuntu15.10"])],
    ["arch", oneOf(["x64", "x86"])],
    ["team", oneOf(["SF", "NYC", "LON", "CHI"])],
    ["service", String(below(20))],
    ["service_version", String(below(2))],
    ["service_environment", oneOf(["production", "staging", "test"])],
  ];
}

/** The tags of a host in line protocol. */
export function tagSetOf(host: number): string {
  return tagsOf(host)
    .map(([key, value]) => `${key}=${value}`)
    .join();
}
