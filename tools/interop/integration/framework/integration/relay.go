// This file joins etcd's test framework, and is the network between its listeners and the processes.

package integration

import (
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
)

// processes maps a process id to its *Process.
var processes sync.Map

// partition says from which peers a process is cut off.
type partition struct {
	fromAll atomic.Bool
	from    sync.Map
}

func (p *partition) CutPeer(id types.ID)  { p.from.Store(id, true) }
func (p *partition) MendPeer(id types.ID) { p.from.Delete(id) }
func (p *partition) PauseSending()        { p.fromAll.Store(true) }
func (p *partition) ResumeSending()       { p.fromAll.Store(false) }

func (p *Process) isCutFrom(peer *Process) bool {
	_, isCut := p.from.Load(peer.MemberID())
	return (isCut || p.fromAll.Load()) && !p.hasEnded()
}

// relay passes the listener's connections to an address of the process, until the member is closed.
func (p *Process) relay(listener net.Listener, address string) {
	p.member.ServerClosers = append(p.member.ServerClosers, func() { listener.Close() })
	go func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", address)
			if err != nil {
				in.Close()
				continue
			}
			peer := dialerOf(in)
			isCut := func() bool { return peer != nil && (p.isCutFrom(peer) || peer.isCutFrom(p)) }
			go forward(in, out, isCut)
			go forward(out, in, isCut)
		}
	}()
}

// forward copies one direction of a connection. During a partition the receiver hears nothing.
// What was sent meanwhile is lost, so such a connection is closed when the partition ends.
func forward(from, to net.Conn, isCut func() bool) {
	defer to.Close()
	buffer := make([]byte, 64*1024)
	for {
		n, err := from.Read(buffer)
		if err != nil || isCut() {
			break
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			break
		}
	}
	for isCut() {
		time.Sleep(pollInterval)
	}
}

// dialerOf asks the kernel which server has opened a connection. It returns nil for a test's client.
func dialerOf(conn net.Conn) (dialer *Process) {
	raw, err := conn.(syscall.Conn).SyscallConn()
	if err != nil {
		panic(err)
	}
	raw.Control(func(fd uintptr) {
		credentials, err := syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
		if err != nil {
			panic(err)
		}
		if found, ok := processes.Load(int(credentials.Pid)); ok {
			dialer = found.(*Process)
		}
	})
	return dialer
}
