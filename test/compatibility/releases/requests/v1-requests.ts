/** Requests of `/v1/`, for an empty store. */
import type { Ask } from "../../endpoints/wire.ts";
import type { ByRelease } from "../releases.ts";

const get = (path: string, ...fields: string[]): Ask => ({ path: `/v1/${path}`, fields });
const put = (path: string, body: string, ...fields: string[]): Ask => ({
  ...get(path, ...fields),
  method: "PUT",
  body,
});
const by = (method: string, path: string, ...fields: string[]): Ask => ({
  ...get(path, ...fields),
  method,
});
/** A stream of events, up to the event with this id. */
const upTo = (id: number, ask: Ask): Ask => ({
  ...ask,
  until: (body) => body.includes(`id: ${id}\n`) && body.endsWith("\n\n"),
});

export const V1_REQUESTS: ByRelease<Ask> = {
  "41e0e260": [
    put("keys/shop/workers", "8"),
    put("keys/shop/workers", "9", 'If-Match: "2"'),
    put("keys/shop/workers", "10", 'If-Match: "2"'),
    put("keys/shop/db/host", "db.test", "If-None-Match: *"),
    put("keys?key=shop/a+b%FF", '{"a": 1}', "Content-Type: application/json"),
    upTo(5, get("watch?prefix=shop/")),
    upTo(5, get("watch?prefix=shop/", "Last-Event-ID: 2")),
    get("keys/shop/workers"),
    by("HEAD", "keys/shop/workers"),
    get("keys/shop/workers", 'If-None-Match: "3"'),
    get("keys/shop/workers?rev=2"),
    get("keys/shop/workers?at=2"),
    get("keys/shop/workers?rev=99"),
    get("keys/shop/workers?unknown=1"),
    get("keys/shop/workers", "Origin: http://shop.test:8080"),
    get("keys/shop/workers", "Origin: http://other.test"),
    get("keys/none"),
    get("keys?prefix=shop/&delimiter=/"),
    get("keys?prefix=shop/&limit=1&values=false"),
    get("keys?after=shop/db/host"),
    by("DELETE", "keys/shop/workers", "If-Match: *"),
    get("history?prefix=shop/&previous=true"),
    get("history?key=shop/workers&since=2&until=5&values=false"),
    get("history?since=1000000"),
    get("diff?from=2&to=5"),
    get("revision?at=3"),
    get("revision?at=1000000"),
    get("rollback?prefix=shop/&to=3"),
    by("POST", "rollback?prefix=shop/&to=3&seen=5"),
    by("POST", "rollback?prefix=shop/&to=3&seen=6"),
    put("keys/workers/7?ttl=600", "idle"),
    put("keys/workers/7?ttl=600", "idle"),
    put("keys/workers/7?ttl=keep", "busy"),
    get("keys?prefix=workers/"),
    by("DELETE", "keys?prefix=workers/"),
    put("services/db/127.0.0.7:80?ttl=600", '{"tags":["v2"],"metadata":{"zone":"a"}}'),
    put("services/db/127.0.0.8:80", '{"health":"failing","reason":"no disk"}'),
    get("services"),
    get("services/db?tag=v2"),
    get("services/db?health=any"),
    get("services/none"),
    by("DELETE", "services/db/127.0.0.8:80"),
    put("keys/quord-policies/own", "a value that is no policy"),
  ],
  "645cba7c": [
    put("keys/quord-policies/shop", '{"version":1,"prefix":"shop/","maxDelete":0}'),
    by("DELETE", "keys?prefix=shop/"),
    get("policies"),
    get("usage?prefix=shop/"),
  ],
  "677c4165": [get("keys/shop/.properties")],
  e2c763be: [
    put("keys/quord-policies/files", '{"version":1,"prefix":"files/","parse":true}'),
    put("keys/files/a.yaml", "port: 80"),
    put("keys/files/a.yaml", "port: [80"),
    get("keys/files/a.yaml"),
  ],
};
