"""`hardened.py COMMAND...` runs a command under the seccomp filters of a unit with

    MemoryDenyWriteExecute=yes
    RestrictAddressFamilies=~AF_NETLINK AF_INET6
    SystemCallFilter=~fchown

It needs no root. seccomp(2) describes the filters.
"""
import ctypes
import errno
import mmap
import os
import socket
import struct
import sys

SOCKET, MMAP, MPROTECT, PKEY_MPROTECT, FCHOWN = {
    "x86_64": (41, 9, 10, 329, 93),
    "aarch64": (198, 222, 226, 288, 55),
}[os.uname().machine]
LOAD, AND, IF_EQUAL, RETURN = 0x20, 0x54, 0x15, 0x06
ALLOW, FAIL, KILL = 0x7FFF0000, 0x50000, 0x80000000
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2
prctl = ctypes.CDLL(None).prctl


def forbid(call: int, action: int, argument: int = 0, mask: int = 0, value: int = 0) -> None:
    """Takes `action` for a system call whose masked argument has the value."""
    steps = [
        (LOAD, 0, 0, 0),
        (IF_EQUAL, 0, 4, call),
        (LOAD, 0, 0, 16 + 8 * argument),
        (AND, 0, 0, mask),
        (IF_EQUAL, 0, 1, value),
        (RETURN, 0, 0, action),
        (RETURN, 0, 0, ALLOW),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = struct.pack("HP", len(steps), ctypes.addressof(code))
    assert prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program, 0, 0) == 0


assert prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0
for family in (socket.AF_NETLINK, socket.AF_INET6):
    forbid(SOCKET, FAIL | errno.EAFNOSUPPORT, argument=0, mask=0xFF, value=family)
for call, bits in (
    (MMAP, mmap.PROT_WRITE | mmap.PROT_EXEC),
    (MPROTECT, mmap.PROT_EXEC),
    (PKEY_MPROTECT, mmap.PROT_EXEC),
):
    forbid(call, FAIL | errno.EPERM, argument=2, mask=bits, value=bits)
forbid(FCHOWN, KILL)
os.execvp(sys.argv[1], sys.argv[1:])
