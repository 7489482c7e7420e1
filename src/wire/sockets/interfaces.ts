import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";

/**
 * The addresses of this machine, by the name of their interface. There are none where a sandbox
 * forbids netlink sockets, as systemd's RestrictAddressFamilies usually does.
 */
export function ownInterfaces(): NodeJS.Dict<NetworkInterfaceInfo[]> {
  try {
    return networkInterfaces();
  } catch {
    return {};
  }
}
