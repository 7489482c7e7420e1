/**
 * The checksums by which members compare their users and roles. They leave out what sound members
 * may have stored differently: etcd before 3.5 salted a password on each member, and 3.3 stored no
 * options. The order of permissions depends on Go's sort, and a replayed grant may have repeated
 * one.
 */
import { anyTextToBytes, ChecksumTotal, crc32c } from "../../common/base/index.ts";
import { api, encodeMessage } from "../../wire/proto/index.ts";

export function checksumOfUser({ name, roles }: api.User): number {
  return checksumOfSet(name, roles.map(anyTextToBytes));
}

export function checksumOfRole({ name, keyPermission }: api.Role): number {
  const permissions = keyPermission.map((permission) => encodeMessage(api.Permission, permission));
  return checksumOfSet(name, permissions);
}

function checksumOfSet(name: Uint8Array, items: readonly Uint8Array[]): number {
  const total = new ChecksumTotal();
  // The seed is not 0, so that an empty item counts, too.
  for (const checksum of new Set(items.map((item) => crc32c(1, item)))) total.add(checksum);
  return crc32c(total.value, name);
}
