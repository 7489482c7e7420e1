/** Targets for Prometheus: https://prometheus.io/docs/prometheus/latest/http_sd/ */
import type { CatalogView, Instance } from "../../../client/directory/index.ts";
import { errorPage, type Page } from "../../../server/grpc-and-json/index.ts";

/** The page is produced in parts of this many characters, and other work runs between them. */
const PART_CHARS = 32 * 1024;
const FIELDS = { "Content-Type": "application/json", "X-Content-Type-Options": "nosniff" };
export const NOT_READY = "the services have not been read yet";

/**
 * All instances, or those of each `service` in the query. Failing ones are listed too, or an alert
 * on `up == 0` would never fire.
 */
export function targetsPage(catalog: CatalogView, query: URLSearchParams): Page {
  if ([...query.keys()].some((name) => name !== "service")) {
    return errorPage(400, "the only parameter is service");
  }
  // Prometheus keeps its targets after an error, but drops them after an empty list.
  if (!catalog.isReady) return errorPage(503, NOT_READY);
  const names = new Set(query.has("service") ? query.getAll("service") : catalog.names());
  // A change replaces a service's array, so the page shows one revision however slowly it is sent.
  const services = Array.from(names, (name) => catalog.instances(name));
  return { status: 200, fields: FIELDS, body: partsOf(services) };
}

function* partsOf(services: readonly (readonly Instance[])[]): Generator<string, void> {
  let [part, comma] = ["[", ""];
  for (const instance of services.flat()) {
    part += `${comma}\n${JSON.stringify({ targets: [instance.address], labels: labelsOf(instance) })}`;
    comma = ",";
    if (part.length < PART_CHARS) continue;
    yield part;
    part = "";
  }
  yield `${part}\n]\n`;
}

function labelsOf({ service, health, tags, metadata }: Instance): Record<string, string> {
  const labels: Record<string, string> = {
    __meta_quord_service: service,
    __meta_quord_health: health,
    // With a comma at each end, the expression `.*,TAG,.*` finds a tag in any position.
    __meta_quord_tags: tags.length === 0 ? "" : `,${tags.join(",")},`,
  };
  for (const [name, value] of Object.entries(metadata)) {
    // One invalid name would make Prometheus refuse the whole list.
    labels[`__meta_quord_metadata_${name.replace(/\W/g, "_")}`] = value;
  }
  return labels;
}
