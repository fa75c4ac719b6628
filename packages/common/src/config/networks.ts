/** An address range in an allowlist, such as `10.0.0.0/8`. */
export interface Network {
  readonly address: string;
  readonly prefixBits: number;
  readonly family: "ipv4" | "ipv6";
}

const BITS = { ipv4: 32, ipv6: 128 } as const;

/**
 * Parses comma-separated networks and addresses. Returns an empty list if there are none, or if they cover all
 * addresses.
 */
export function parseNetworks(text: string): readonly Network[] | undefined {
  if (text === "") return [];
  const networks = text.split(",").map((part) => parseNetwork(part.trim()));
  if (!networks.every((network) => network !== undefined)) return undefined;
  const isAll = (["ipv4", "ipv6"] as const).every((family) =>
    networks.some((network) => network.family === family && network.prefixBits === 0),
  );
  return isAll ? [] : networks;
}

function parseNetwork(text: string): Network | undefined {
  const [, address = "", prefix] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const family = familyOf(address);
  if (family === undefined) return undefined;
  const prefixBits = prefix === undefined ? BITS[family] : Number(prefix);
  return prefixBits <= BITS[family] ? { address, prefixBits, family } : undefined;
}

function familyOf(address: string): Network["family"] | undefined {
  const parts = address.split(".");
  if (parts.length === 4 && parts.every((part) => /^(0|[1-9]\d{0,2})$/.test(part) && Number(part) <= 255))
    return "ipv4";
  // The URL parser recognizes every form of IPv6 address.
  return /^[0-9a-f:.]+$/i.test(address) && URL.canParse(`http://[${address}]/`) ? "ipv6" : undefined;
}
