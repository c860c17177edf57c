/** Classifies IP addresses by IANA's special-purpose registries, to prevent request forgery. */
import type { BlockList } from "node:net";

const RESERVED_IPV4: readonly (readonly [network: string, bits: number])[] = [
  ["0.0.0.0", 8],
  ["10.0.0.0", 8],
  ["100.64.0.0", 10],
  ["127.0.0.0", 8],
  ["168.63.129.16", 32], // Azure's host agent
  ["169.254.0.0", 16],
  ["172.16.0.0", 12],
  ["192.0.0.0", 24],
  ["192.0.2.0", 24],
  ["192.88.99.0", 24],
  ["192.168.0.0", 16],
  ["198.18.0.0", 15],
  ["198.51.100.0", 24],
  ["203.0.113.0", 24],
  ["224.0.0.0", 3],
];

/** Within global unicast: Teredo and other protocols, documentation, and 6to4. */
const RESERVED_IPV6: typeof RESERVED_IPV4 = [
  ["2001::", 23],
  ["2001:db8::", 32],
  ["2002::", 16],
  ["3fff::", 20],
];

/** On an IPv6-only network, this prefix is followed by the IPv4 address of the server. */
const NAT64 = "64:ff9b::";

let lists: Record<"reserved" | "routable", BlockList> | undefined;

function buildLists(): NonNullable<typeof lists> {
  const net = process.getBuiltinModule("node:net");
  const reserved = new net.BlockList();
  for (const [network, bits] of RESERVED_IPV4) {
    reserved.addSubnet(network, bits, "ipv4");
    reserved.addSubnet(NAT64 + network, 96 + bits, "ipv6");
  }
  for (const [network, bits] of RESERVED_IPV6) reserved.addSubnet(network, bits, "ipv6");

  const routable = new net.BlockList();
  routable.addSubnet("2000::", 3, "ipv6");
  routable.addSubnet(NAT64, 96, "ipv6");
  return { reserved, routable };
}

/** Returns 4 or 6, or 0 if the text is not an IP address. */
export function ipVersion(text: string): number {
  return process.getBuiltinModule("node:net").isIP(text);
}

export function isPublicAddress(address: string): boolean {
  const { reserved, routable } = (lists ??= buildLists());
  const version = ipVersion(address);
  if (version === 4) return !reserved.check(address, "ipv4");
  if (version === 0 || address.includes("%")) return false;
  return routable.check(address, "ipv6") && !reserved.check(address, "ipv6");
}
