import { Machine, must } from "../../lib/machine.ts";

/**
 * Gives the suite's namespaces what a usual machine has: names in `/etc/hosts`, a search domain,
 * and a default route. That route ends within the namespace.
 */
export function setUpNetwork(): void {
  const machine = new Machine();
  machine.hosts = ["127.0.0.1 localhost listed.test", "::1 listed.test"];
  machine.resolver = ["nameserver 127.0.0.1", "search quord.test"];
  must("ip link add name near type veth peer name far");
  must("ip address add 10.0.0.7/24 dev near");
  for (const link of ["near", "far"]) must(`ip link set dev ${link} up`);
  must("ip route add default dev near");
}
