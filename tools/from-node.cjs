/** Starts a command of the package from Node.js, as Yarn and Windows do. The build copies it. */
"use strict";

module.exports = function start(name) {
  process.env.QUORD_CALLED = name;
  // The `.cmd` file has set this for its own search of Node.js, and not for the user's programs.
  if (process.env.NoDefaultCurrentDirectoryInExePath === "quord")
    delete process.env.NoDefaultCurrentDirectoryInExePath;
  // Of the variables that the launcher hides, this one has not taken effect yet.
  hide("NODE_TLS_REJECT_UNAUTHORIZED");
  if (process.versions.pnp) startAgain(name);
  else require(`./${name}.cjs`);
};

/** Keeps a variable only for the programs that quord starts on the user's behalf. */
function hide(variable) {
  if (variable in process.env) process.env[`QUORD_KEPT_${variable}`] = process.env[variable];
  delete process.env[variable];
}

/**
 * Yarn's Plug'n'Play replaces `node:fs` by a version whose file handles cannot sync. It comes
 * through NODE_OPTIONS, so the command runs in a child process from which that variable is hidden.
 */
function startAgain(name) {
  hide("NODE_OPTIONS");
  const isWindows = process.platform === "win32";
  const [program, file] = isWindows ? [process.execPath, `${name}.cjs`] : ["/bin/sh", name];
  const args = [`${__dirname}/${file}`, ...process.argv.slice(2)];
  // Yarn ignores this signal as well. A terminal sends SIGINT to the child, too.
  process.on("SIGINT", () => {});
  // Without a listener, SIGUSR1 would open a debugger, and the others would leave the child behind.
  for (const signal of isWindows ? [] : ["SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2"])
    process.on(signal, () => child.kill(signal));
  const child = require("node:child_process").spawn(program, args, { stdio: "inherit" });
  child.on("exit", (status, signal) =>
    process.exit(status ?? 128 + require("node:os").constants.signals[signal]),
  );
}
