import {
  type Advice,
  type Failure,
  nameOf,
  shellWord,
} from "../../../common/command-line/index.ts";

const HOST = /^(-[hH]|--host)$/;
const PORT = /^(-[pP]|--port)$/;
const ADDRESS = /^(-[HpP]|--(host|port|addr|address|http-addr|bind))$/;

/** The advice for a line that has failed because it names the server as redis-cli or psql do. */
export function addressAdvice({ argv, message, path, unknownWord }: Failure): Advice | undefined {
  const refused = /^unknown (?:shorthand )?flag.* (\S+)$/.exec(message)?.[1] ?? "";
  if (nameOf(path.at(-1)!) === "console" && ADDRESS.test(refused)) {
    return [
      `The console has no flag ${refused}.`,
      "Its own address is --listen HOST:PORT, and that of the cluster is --endpoints HOST:PORT.",
    ];
  }
  // Beside a user's name, `-p` may give the password, as it does for mysql.
  if (argv.includes("-p") && argv.some((word) => /^(-u|--user)/.test(word))) return undefined;
  const rest = argv.flatMap((word) => /^(--host|--port)=(.*)/.exec(word)?.slice(1) ?? word);
  const take = (flag: RegExp, value: RegExp): string | undefined => {
    const at = rest.findIndex((word, i) => flag.test(word) && value.test(rest[i + 1] ?? ""));
    return at < 0 ? undefined : rest.splice(at, 2)[1];
  };
  const [host, port] = [take(HOST, /^\w[\w.-]*(:\d+)?$/), take(PORT, /^\d{2,5}$/)];
  // `-h` asks for help and has no value, so the host after it is read as a command.
  const isHostRefused = host !== undefined && (HOST.test(refused) || unknownWord === host);
  const isPortRefused = port !== undefined && PORT.test(refused);
  if (!(isHostRefused || isPortRefused) || rest.length === 0) return undefined;
  const endpoint = host?.includes(":") ? host : `${host ?? "127.0.0.1"}:${port ?? 2379}`;
  // A longer line, or a flag, may hold a password.
  const isRepeated = rest.length <= 2 && !rest.some((word) => word.startsWith("-"));
  const command = isRepeated ? rest.map(shellWord).join(" ") : "COMMAND ...";
  return [
    "The server's host and port go into one flag, --endpoints.",
    `$ quordctl --endpoints ${endpoint} ${command}`,
  ];
}
