import { quoteText } from "../../common/base/index.ts";
import {
  boolFlag,
  type FlagValues,
  stringFlag,
  stringsFlag,
} from "../../common/command-line/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { type ClientRecord, lookUpClientRecords } from "../../wire/sockets/index.ts";

/** The flags that say where a proxy listens, and where its members are. */
export const endpointFlags = {
  "listen-addr": stringFlag("host and port on which clients are served", "127.0.0.1:23790"),
  endpoints: stringsFlag("the members, with commas between", ["127.0.0.1:2379"]),
  "discovery-srv": stringFlag("find the members in the SRV records of this domain"),
  "discovery-srv-name": stringFlag("suffix of the service in those records"),
  "insecure-discovery": boolFlag("also use records of members without TLS"),
};

type Endpoint = Pick<ClientRecord, "url" | "priority" | "weight">;

/**
 * The members that the SRV records of `--discovery-srv` name. Without that flag, or if the records
 * name no usable member, those of `--endpoints`. A member that is down now stays in the list.
 * Rejects if the domain has no records.
 */
export async function findEndpoints(
  flags: Omit<FlagValues<typeof endpointFlags>, "listen-addr">,
  logger: Logger,
): Promise<Endpoint[]> {
  const given = flags.endpoints.map((url) => ({ url: url.trim(), priority: 0, weight: 0 }));
  const domain = flags["discovery-srv"];
  if (domain === "") return given;
  const found = await lookUpClientRecords(domain, flags["discovery-srv-name"]);
  const fields = (records: Endpoint[]): object => ({
    "srv-server": domain,
    endpoints: records.map(({ url }) => url),
  });
  logger.info("discovered cluster from SRV", fields(found));
  const usable = found.filter(({ url }) => flags["insecure-discovery"] || url.startsWith("https:"));
  const refused = found.filter((record) => !usable.includes(record));
  if (refused.length > 0) {
    const error = refused.map(({ url }) => `${quoteText(url)} is insecure`).join(",");
    logger.warn("failed to validate discovered endpoints", { ...fields(usable), error });
  }
  return usable.length > 0 ? usable : given;
}
