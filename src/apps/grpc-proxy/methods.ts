import {
  auth,
  backup,
  cluster,
  health,
  history,
  insight,
  kv,
  lease,
  maintenance,
  policies,
  type Unary,
  unary,
} from "../../client/core/index.ts";
import { ROUTES } from "../../server/grpc-and-json/index.ts";

export type Method = Unary<unknown, unknown>;

/**
 * The JSON gateway's table lists the methods. The client's own definitions come later and override
 * those entries, because they know which calls may be retried.
 */
function* allMethods(): Iterable<Method> {
  for (const route of ROUTES.values()) yield unary(route);
  const ofQuord = [backup, history, insight, policies];
  for (const service of [kv, lease, cluster, maintenance, auth, ...ofQuord, { health }]) {
    for (const method of Object.values(service)) yield { retry: "once", ...method };
  }
}

/** The methods that the proxy serves, by path. */
export const PROXIED_METHODS: ReadonlyMap<string, Method> = new Map(
  Array.from(allMethods(), (method) => [method.path, method]),
);
