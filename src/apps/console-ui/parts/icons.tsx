/** Each icon is one path on a grid of 16 by 16. */
const CIRCLE = "M8 1.75a6.25 6.25 0 1 0 0 12.5a6.25 6.25 0 0 0 0-12.5";
const EYE = "M1.5 8C4.5 2 11.5 2 14.5 8c-3 6-10 6-13 0M8 6a2 2 0 1 0 0 4a2 2 0 0 0 0-4";

const PATHS = {
  alert: "M8 2 1.5 13.5h13zM8 6.5v3M8 11.5v.01",
  "arrow-left": "M13 8H3M7 4 3 8l4 4",
  "arrow-right": "M3 8h10M9 4l4 4-4 4",
  calendar: "M2.5 3.5h11v10h-11zM2.5 6.5h11M5.5 2v2.5M10.5 2v2.5",
  check: "M3 8.5 6.5 12 13 4.5",
  "check-circle": `${CIRCLE}M5.5 8.2l1.8 1.8 3.2-3.7`,
  "chevron-down": "M4 6l4 4 4-4",
  "chevron-left": "M10 4 6 8l4 4",
  "chevron-right": "M6 4l4 4-4 4",
  close: "M4 4l8 8M12 4l-8 8",
  "close-circle": `${CIRCLE}M6 6l4 4M10 6l-4 4`,
  copy: "M5.5 5.5h8v8h-8zM10.5 5.5v-3h-8v8h3",
  crown: "M3 12.5 2 4.5l3.5 3L8 3l2.5 4.5 3.5-3-1 8z",
  diff: "M8 2.5v7M4.5 6h7M4.5 13h7",
  download: "M8 2v8M4.5 7 8 10.5 11.5 7M2.5 13.5h11",
  edit: "M2.5 13.5l.7-3.2 7.8-7.8 2.5 2.5-7.8 7.8zM9.5 4l2.5 2.5",
  exit: "M6.5 2.5h-4v11h4M6.5 8H14M11 5l3 3-3 3",
  eye: EYE,
  "eye-off": `${EYE}M2.5 2.5l11 11`,
  file: "M3.5 1.75H9l3.5 3.5v9h-9zM9 1.75v3.5h3.5",
  folder: "M1.75 3h4.5l1.5 2h6.5v8H1.75z",
  gauge: "M3.2 13a6.25 6.25 0 1 1 9.6 0zM8 9.5l2.75-3.25",
  history: "M2 8a6 6 0 1 0 1.8-4.3L2 5.5M2 2.5v3h3M8 5v3.2l2.2 1.3",
  info: `${CIRCLE}M8 7.5V11M8 5v.01`,
  key: "M5 8a3 3 0 1 0 0 6a3 3 0 0 0 0-6M7.2 8.8 13.5 2.5M11.5 4.5l2 2M9.5 6.5 11 8",
  lock: "M3 7h10v7H3zM5 7V5a3 3 0 0 1 6 0v2",
  menu: "M2.5 4h11M2.5 8h11M2.5 12h11",
  minus: "M3 8h10",
  moon: "M13.5 9.5a5.8 5.8 0 1 1-7-7a5.5 5.5 0 0 0 7 7",
  pause: "M5.5 3.5v9M10.5 3.5v9",
  play: "M4.5 3v10l8.5-5z",
  plus: "M8 3v10M3 8h10",
  pulse: "M1.5 8h3l2-5 3 10 2-5h3",
  refresh: "M14 8a6 6 0 1 1-1.8-4.3L14 5.5M14 2.5v3h-3",
  search: "M7 2.5a4.5 4.5 0 1 0 0 9a4.5 4.5 0 0 0 0-9M10.3 10.3 14 14",
  server: "M2 2.5h12V7H2zM2 9h12v4.5H2zM4.5 4.75h.01M4.5 11.25h.01",
  services: "M8 1.5l5.75 3.25v6.5L8 14.5l-5.75-3.25v-6.5zM2.25 4.75 8 8l5.75-3.25M8 8v6.5",
  shield: "M8 1.75 2.75 3.5V8c0 3 2.25 5.2 5.25 6.25C11 13.2 13.25 11 13.25 8V3.5z",
  sun: "M8 5.5a2.5 2.5 0 1 0 0 5a2.5 2.5 0 0 0 0-5M8 1.5v1M8 13.5v1M1.5 8h1M13.5 8h1M3.4 3.4l.7.7M11.9 11.9l.7.7M3.4 12.6l.7-.7M11.9 4.1l.7-.7",
  swap: "M2.5 5h11M11 2.5 13.5 5 11 7.5M13.5 11h-11M5 8.5 2.5 11 5 13.5",
  timer: "M8 4a5.2 5.2 0 1 0 0 10.4A5.2 5.2 0 0 0 8 4M8 6.5v2.7l1.7 1M6.25 1.5h3.5",
  trash: "M2.5 4h11M6 4V2h4v2M3.75 4l.75 10h7l.75-10M6.6 6.75v4.5M9.4 6.75v4.5",
  undo: "M5.5 3 2.5 6l3 3M2.5 6h7.25a3.75 3.75 0 0 1 0 7.5H7",
  unplugged:
    "M2 2l12 12M5 12.5h-.5a3 3 0 0 1-.2-6M7 3.6a4 4 0 0 1 5 3.4a2.8 2.8 0 0 1 2.2 4M5 12.5h4.5",
  upload: "M8 10.5v-8M4.5 5.5 8 2l3.5 3.5M2.5 13.5h11",
  user: "M8 2a3 3 0 1 0 0 6a3 3 0 0 0 0-6M2.5 14c.5-2.5 2.7-3.75 5.5-3.75S13 11.5 13.5 14",
} as const;

export type IconName = keyof typeof PATHS;

/** Screen readers skip an icon, so the text beside it must say the same. */
export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}

export function Logo() {
  return (
    <svg class="logo" viewBox="0 0 24 24" aria-hidden="true">
      <rect width="24" height="24" rx="6" />
      <path d="M12 7.5l-5 8.5h10z" />
      <circle cx="12" cy="7.5" r="2.4" />
      <circle cx="7" cy="16" r="2.4" />
      <circle cx="17" cy="16" r="2.4" />
    </svg>
  );
}
