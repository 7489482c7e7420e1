/** What kube-proxy and the cluster's DNS make of services, and of the controller's endpoints. */
import type { ApiServer } from "../api-server.ts";
import type { Destination, PodNetwork } from "./network.ts";
import { CORE, DOMAIN, type Endpoints, type Service } from "./objects.ts";

export function serveServices(server: ApiServer, network: PodNetwork): void {
  const services = server.mirror<Service>(`${CORE}/services`, update);
  const endpoints = server.mirror<Endpoints>(`${CORE}/endpoints`, update);

  function update(): void {
    const hosts = new Map<string, string>();
    for (const [name, { spec }] of services) {
      if (spec.selector === undefined) continue;
      if (spec.clusterIP === "None") {
        const pods = endpoints.get(name)?.subsets?.flatMap(({ addresses = [] }) => addresses);
        for (const { hostname, ip } of pods ?? []) hosts.set(`${hostname}.${name}.${DOMAIN}`, ip);
        continue;
      }
      hosts.set(`${name}.${DOMAIN}`, spec.clusterIP);
      for (const { name: portName, port } of spec.ports)
        network.forward({ host: spec.clusterIP, port }, () =>
          destinationsOf(endpoints.get(name), portName),
        );
    }
    network.publish(hosts);
  }
}

function destinationsOf(endpoints: Endpoints | undefined, portName: string): Destination[] {
  return (endpoints?.subsets ?? []).flatMap(({ addresses = [], ports }) => {
    const { port } = ports.find(({ name }) => name === portName)!;
    return addresses.map(({ ip }) => ({ host: ip, port }));
  });
}
