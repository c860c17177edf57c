/** Recognizes this machine, whatever name the network has given it. */
import { hmac } from "./hash.ts";
import { fromLoaded } from "./libc.ts";
import { readText } from "./system.ts";

/** Returns a value that is safe to store; null if the machine has no ID. */
export function machineId(): string | null {
  if (process.platform === "darwin") return macMachineId(openGethostuuid());
  return linuxMachineId(readText);
}

/**
 * Tells machines apart as `machineId` does, without the keyed hash, which takes 1% of an idle run.
 * The value is confidential, so store only a hash of it.
 */
export function privateMachineId(): string | null {
  if (process.platform === "darwin") return machineId();
  return linuxIdentity(readText)?.join(" ") ?? null;
}

export function linuxMachineId(read: (path: string) => string | null): string | null {
  const identity = linuxIdentity(read);
  return identity && hashed(Buffer.from(identity[0], "hex"), identity[1]);
}

/**
 * Clones and containers of one image can have the same /etc/machine-id, so /etc/hostname counts
 * too. It has the name that an administrator or a container engine set, which DHCP leaves alone.
 */
function linuxIdentity(
  read: (path: string) => string | null,
): readonly [id: string, staticName: string] | null {
  // In an image that has not booted yet, the file is empty or says "uninitialized".
  const id = read("/etc/machine-id")?.trim() ?? "";
  if (!/^[\da-f]{32}$/i.test(id)) return null;
  return [id, read("/etc/hostname")?.trim() ?? ""];
}

/** `int gethostuuid(uuid_t id, const struct timespec *wait)`, which returns 0 on success. */
export type Gethostuuid = (id: Uint8Array, wait: BigInt64Array) => number;

/** This was written from the sources of macOS, but nobody has tried it there yet. */
export function macMachineId(gethostuuid: Gethostuuid | undefined): string | null {
  const id = new Uint8Array(16);
  // A wait of zero would have no limit.
  const oneSecond = BigInt64Array.of(1n, 0n);
  return gethostuuid?.(id, oneSecond) === 0 ? hashed(id, "") : null;
}

function openGethostuuid(): Gethostuuid | undefined {
  return fromLoaded({ gethostuuid: { args: ["ptr", "ptr"], returns: "i32" } })?.gethostuuid;
}

/** machine-id(5) calls the ID confidential, and asks for a keyed hash. An ID of zeros is not set. */
function hashed(id: Uint8Array, staticName: string): string | null {
  if (id.every((byte) => byte === 0)) return null;
  const hash = hmac(Buffer.from("outbox host"), `${staticName}\0`, id);
  return Buffer.from(hash, "base64").toString("hex", 0, 16);
}
