/** The finding on web pages that may call the members. */
import type { Examination } from "../examine.ts";
import { type Finding, namesOf } from "./finding.ts";

/** Allowing all origins is etcd's default, so the finding is only a note. */
export function origins({ members }: Examination): Finding[] {
  const open = members.filter(({ allowsAllOrigins }) => allowsAllOrigins);
  if (open.length === 0) return [];
  return [
    {
      check: "cors",
      level: "note",
      title: `Any web page may call ${namesOf(open)}`,
      detail:
        "`--cors` allows all origins, as it does by default. Unless the members demand a user or a client certificate, a page in any browser that reaches them can read and write all keys.",
      next: "If they demand neither, make them do so. Also name the origins of your own pages in `--cors`, or `https://none.invalid:443` if you have none.",
    },
  ];
}
