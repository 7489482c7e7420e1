/** Starts a command of the package from Node.js, as Yarn and Windows do. The build copies this file. */
"use strict";

module.exports = function start(name) {
  process.env.QUORD_CALLED = name;
  if (process.versions.pnp) startAgain(name);
  else require(`./${name}.cjs`);
};

/**
 * Yarn's Plug'n'Play replaces `node:fs` by a version whose file handles cannot sync. It comes
 * through NODE_OPTIONS, so the command runs in a child process from which that variable is hidden.
 */
function startAgain(name) {
  const { NODE_OPTIONS, ...env } = process.env;
  const [program, file] =
    process.platform === "win32" ? [process.execPath, `${name}.cjs`] : ["/bin/sh", name];
  const args = [`${__dirname}/${file}`, ...process.argv.slice(2)];
  const child = require("node:child_process").spawn(program, args, {
    env: { ...env, QUORD_KEPT_NODE_OPTIONS: NODE_OPTIONS },
    stdio: "inherit",
  });
  // Yarn treats these signals in the same way. A terminal sends SIGINT to the child, too.
  process.on("SIGINT", () => {});
  process.on("SIGTERM", () => child.kill());
  child.on("exit", (status, signal) =>
    process.exit(status ?? 128 + require("node:os").constants.signals[signal]),
  );
}
