/**
 * The console's page. It runs in a browser, and talks only to the process that has served it
 * (`apps/console`). `shell` has the routing, the session and the requests that all views use, and
 * `parts` and `styles` have the shared components and styles.
 */
import "./styles/tokens.css";
import "./styles/base.css";
import "./styles/parts.css";
import "./styles/shell.css";
import { render } from "preact";
import { App } from "./shell/app.tsx";
import { followLinks } from "./shell/router.ts";
import { startSession } from "./shell/session.ts";
import { applyTheme } from "./shell/theme.ts";

document.querySelector("#not-started")!.remove();
applyTheme();
followLinks();
startSession();
render(<App />, document.body);
