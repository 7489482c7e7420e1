# Part of the launcher, for services with NOTIFY_SOCKET: connects a socket to that path and passes it
# to the program in "$@". Node can write to an open socket but cannot send a datagram to a path, and
# systemd accepts messages from the main process of a service only. See notify.ts.
_perl='
  $^F = 99;  # what is opened stays open for the next program
  ($path = $ENV{NOTIFY_SOCKET}) =~ s/^@/\0/;
  socket(S, 1, 2, 0) and connect(S, pack("Sa*", 1, $path))  # AF_UNIX, SOCK_DGRAM
    and $ENV{QUORD_NOTIFY_FD} = "$$:" . fileno S;
  exec {$ARGV[0]} @ARGV or die "$ARGV[0]: $!\n";'
_python='
import os, socket, sys
path = os.environ["NOTIFY_SOCKET"]
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.set_inheritable(True)
if s.connect_ex("\0" + path[1:] if path[0] == "@" else path) == 0:
  os.environ["QUORD_NOTIFY_FD"] = "%d:%d" % (os.getpid(), s.fileno())
os.execvp(sys.argv[1], sys.argv[1:])'
if command -v perl >/dev/null; then
  export PERL5OPT= PERL_BADLANG=0
  set -- perl -e "$_perl" "$@"
elif command -v python3 >/dev/null; then
  set -- python3 -ISc "$_python" "$@"
fi
