"""Joins network namespaces by a link with a delay each way: slow-link.py MILLISECONDS PID...
The one of the first process gets the address 10.78.0.1, and so on. Packets of IPv6 are lost."""
import ctypes, fcntl, heapq, os, select, struct, subprocess, sys, time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 1, 0x1000
delay = int(sys.argv[1]) / 1000
ends = {}
for number, pid in enumerate(sys.argv[2:], 1):
    namespace = os.open(f"/proc/{pid}/ns/net", os.O_RDONLY)
    if ctypes.CDLL(None).setns(namespace, 0) != 0:
        sys.exit("cannot enter a network namespace")
    end = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(end, TUNSETIFF, struct.pack("16sH", b"line", IFF_TUN | IFF_NO_PI))
    for command in (f"ip addr add 10.78.0.{number}/24 dev line", "ip link set dev line up"):
        subprocess.run(command.split(), check=True)
    ends[bytes([10, 78, 0, number])] = end
print("up", flush=True)

under_way, count = [], 0
while True:
    wait = max(0, under_way[0][0] - time.monotonic()) if under_way else None
    for end in select.select(list(ends.values()), [], [], wait)[0]:
        packet = os.read(end, 65536)
        count += 1
        if packet[0] >> 4 == 4 and packet[16:20] in ends:
            heapq.heappush(under_way, (time.monotonic() + delay, count, packet))
    while under_way and under_way[0][0] <= time.monotonic():
        packet = heapq.heappop(under_way)[2]
        os.write(ends[packet[16:20]], packet)
