/** How keys, users and roles are named in lists. */
import type { KeysJson, PermissionJson } from "../../../console/api/users-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { Text } from "../../parts/text.tsx";
import { href, keyOf } from "../../shell/bytes.ts";

export const ACCESS_NAMES = {
  read: "Read",
  write: "Write",
  readwrite: "Read and write",
  none: "Nothing",
} as const;
export const KIND_NAMES = {
  prefix: "Prefix",
  key: "One key",
  range: "Range",
  from: "From a key on",
  all: "All keys",
} as const;

export function Keys({ keys }: { keys: KeysJson }) {
  if (keys.kind === "all" || (keys.kind === "from" && keys.key === "")) return <b>All keys</b>;
  const end = keyOf(keys.end ?? {});
  return (
    <span>
      <span class="muted">{keys.kind === "range" ? "from" : keys.kind} </span>
      <Text class="mono" value={keyOf(keys)} charactersMax={300} />
      {keys.kind === "range" && (
        <>
          <span class="muted"> to before </span>
          <Text class="mono" value={end} charactersMax={300} />
        </>
      )}
    </span>
  );
}

export function NameLinks({
  path,
  names,
}: {
  path: "/users" | "/roles";
  names: readonly string[];
}) {
  return (
    <span class="names">
      {names.map((name) => (
        <a key={name} href={href(path, { name })}>
          <Badge
            tone={name === "root" ? "warning" : "neutral"}
            icon={path === "/users" ? "user" : "shield"}
          >
            <Text value={name} charactersMax={100} />
          </Badge>
        </a>
      ))}
    </span>
  );
}

export function AccessBadge({ access }: Pick<PermissionJson, "access">) {
  return <Badge tone={access === "read" ? "success" : "accent"}>{ACCESS_NAMES[access]}</Badge>;
}

export function Permission({ permission: { keys, access } }: { permission: PermissionJson }) {
  return (
    <div>
      <AccessBadge access={access} /> <Keys keys={keys} />
    </div>
  );
}
