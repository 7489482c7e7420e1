package main

import (
	"net"
	"net/url"
	"strconv"
)

// Address says where others reach a listener on host. For port 0, the system has chosen the port.
// Nobody can dial 0.0.0.0, so it becomes the address from which this machine reaches the endpoint.
func Address(listener net.Listener, host, endpoint string) (string, error) {
	bound := listener.Addr().(*net.TCPAddr)
	if bound.IP.IsUnspecified() {
		member, err := url.Parse(endpoint)
		if err != nil {
			return "", err
		}
		// Connecting a UDP socket only looks up the route, whatever the port. Nothing is sent.
		probe, err := net.Dial("udp", net.JoinHostPort(member.Hostname(), "2379"))
		if err != nil {
			return "", err
		}
		defer probe.Close()
		host = probe.LocalAddr().(*net.UDPAddr).IP.String()
	}
	return net.JoinHostPort(host, strconv.Itoa(bound.Port)), nil
}
