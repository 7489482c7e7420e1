/** Requests over HTTP/1.1: `/v3/`, the health pages, `/v1/`, and the names of the metrics. */
import { DEFAULTS, SEED } from "../../endpoints/cases.ts";
import { type Ask, request } from "../../endpoints/wire.ts";
import { Fixture, MEMBER } from "../fixture.ts";
import { onEachBuild, type Part } from "../part.ts";
import type { Recording } from "../recording.ts";
import { inputsFor } from "../releases.ts";
import { V1_REQUESTS } from "./v1-requests.ts";

const FIELDS = [
  "content-type",
  "etag",
  "location",
  "quord-revision",
  "access-control-allow-origin",
];

/** The answer to a request with a deadline depends on the machine's load. */
const hasNoDeadline = ({ fields = [] }: Ask): boolean => !/grpc-timeout/i.test(fields.join());

export const V3: Part = {
  name: "v3",
  since: "a6b5825",
  accepted: [
    {
      until: "a6b5825",
      name: /range .*"key":"[^"]*\\[rn]/,
      before: /400/,
      after: /200/,
      reason: "Base64 with line ends was refused, and etcd takes it.",
    },
    {
      until: "a6b5825",
      name: /"watch_id":"9007199254740993".*: body$/,
      after: /9007199254740993/,
      reason: "The id of a watch was rounded above 2^53.",
    },
  ],
  run: onEachBuild(async (build) => {
    await using fixture = new Fixture(build);
    await fixture.serve();
    await recordRequests(fixture.results, MEMBER, [...SEED, ...DEFAULTS.filter(hasNoDeadline)]);
    fixture.results.addMetrics("/metrics", (await request(MEMBER, { path: "/metrics" })).body);
    return fixture.results;
  }),
};

const REFUSED = /^(400|\(missing\))$/;

export const V1: Part = {
  name: "v1",
  since: "41e0e260",
  accepted: [
    {
      until: "41e0e260",
      name: /\?(since|at)=1000000:/,
      after: REFUSED,
      reason: "A revision that does not exist yet was answered as if it existed.",
    },
    {
      until: "41e0e260",
      name: /quord-policies\/own/,
      after: REFUSED,
      reason: "The prefix is reserved for policies. The changelog of 0.9.1 says what to do.",
    },
  ],
  run: onEachBuild(async (build) => {
    await using fixture = new Fixture(build);
    await fixture.serve("quord --cors http://shop.test:8080");
    await recordRequests(fixture.results, MEMBER, inputsFor(build, V1_REQUESTS));
    await recordOperations(fixture.results);
    return fixture.results.masked(/\.lease$/);
  }),
};

/** Of a refusal only the status is recorded, because its text is for people. */
export async function recordRequests(
  results: Recording,
  endpoint: string,
  asks: readonly Ask[],
): Promise<void> {
  for (const [at, ask] of asks.entries()) {
    const { status, fields, body } = await request(endpoint, ask);
    const name = [`${at}:`, ask.method ?? "GET", ask.path, ...(ask.fields ?? []), ask.body ?? ""]
      .join(" ")
      .trimEnd();
    results.add(`${name}: status`, String(status));
    if (status >= 400) continue;
    for (const field of FIELDS)
      if (field in fields) results.add(`${name}: ${field}`, fields[field]!);
    results.add(`${name}: body`, body);
  }
}

interface Description {
  readonly paths: Record<string, Record<string, { readonly operationId?: string }>>;
}

/** Generated clients take the names of their functions from the description. */
async function recordOperations(results: Recording): Promise<void> {
  const { paths }: Description = JSON.parse(
    (await request(MEMBER, { path: "/v1/openapi.json" })).body,
  );
  for (const [path, methods] of Object.entries(paths)) {
    for (const [method, { operationId }] of Object.entries(methods))
      if (operationId !== undefined) results.add(`operation ${method} ${path}`, operationId);
  }
}
