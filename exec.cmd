@rem "npm start" runs "exec bin/quord", so that signals to npm reach the server. Windows has no
@rem exec, and finds this file. It runs dist/quord in place of bin/quord, with the same arguments.
@setlocal
@set _line=%*
@node dist%_line:~3%
