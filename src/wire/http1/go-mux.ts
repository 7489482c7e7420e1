/** Redirects paths as Go's `http.ServeMux` does. */

/** The path without repeated slashes, and with `.` and `..` resolved. A final slash stays. */
export function cleanPath(path: string): string {
  if (path === "") return "/";
  const parts: string[] = [];
  for (const part of path.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== "" && part !== ".") parts.push(part);
  }
  const clean = `/${parts.join("/")}`;
  return path.endsWith("/") && clean !== "/" ? `${clean}/` : clean;
}

/**
 * Where a request is redirected: to its clean path, with a final slash added if that names one of
 * `folders`. Returns undefined if the path is served as it is.
 */
export function redirection(path: string, folders: readonly string[]): string | undefined {
  const clean = cleanPath(path);
  if (folders.includes(`${clean}/`)) return `${clean}/`;
  return clean === path ? undefined : clean;
}

export function escapeHtml(text: string): string {
  const NAMES: Record<string, string> = { "&": "&amp;", "<": "&lt;", ">": "&gt;" };
  return text.replace(/[&<>"']/g, (c) => NAMES[c] ?? `&#${c.charCodeAt(0)};`);
}
