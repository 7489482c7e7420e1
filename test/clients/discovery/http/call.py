"""call.py METHOD URL BODY prints the answer's body. Every host name leads to 127.0.0.1."""

import socket
import sys
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

method, url, body = sys.argv[1:]
resolve = socket.getaddrinfo
socket.getaddrinfo = lambda _host, *rest: resolve("127.0.0.1", *rest)
request = Request(url, body.encode() or None, method=method)
try:
    answer = build_opener(ProxyHandler({})).open(request)
except HTTPError as refusal:
    answer = refusal
print(answer.read().decode())
