import { EXIT, Exit } from "../../common/command-line/index.ts";
import { lookUpClientRecords } from "../../wire/sockets/index.ts";

/**
 * The endpoints in the SRV records of a domain, those with TLS first. Throws `Exit` if there are no
 * records at all.
 */
export async function discoverEndpoints(domain: string, name: string): Promise<string[]> {
  try {
    return (await lookUpClientRecords(domain, name)).map(({ url }) => url);
  } catch (error) {
    throw new Exit(EXIT.error, (error as Error).message);
  }
}
