// This file joins etcd's test framework, and starts a process in the place of each embedded server.

package integration

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/testutil"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/config"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/storage/backend"
)

const (
	// This variable holds the path of the server.
	programVariable = "INTEGRATION_SERVER"
	pollInterval    = 5 * time.Millisecond
	// The framework gives the calls of an embedded server the same time to end.
	stopTimeout = 2 * time.Second
)

// The framework also asks about members that serve no client, so the answers come from the log.
var (
	idLine      = regexp.MustCompile(`newRaft (\w+)`)
	leaderLine  = regexp.MustCompile(`raft\.node: \w+ (?:lost leader|(?:elected leader|changed leader from \w+ to) (\w+))`)
	versionLine = regexp.MustCompile(`set initial cluster version.*"cluster-version":"([^"]+)"`)
)

// embeddedMember receives the framework's own Launch, which is compiled but never called.
type embeddedMember struct {
	*Member
	Server *etcdserver.EtcdServer
}

// internals lets the excluded tests compile. A process has none of these, so a call panics.
type internals interface {
	AppliedIndex() uint64
	Backend() backend.Backend
	CorruptionChecker() etcdserver.CorruptionChecker
	FirstCommitInTermNotify() <-chan struct{}
}

// Process is one run of a server. Its exported methods stand for those of etcdserver.EtcdServer.
type Process struct {
	internals
	partition
	Cfg config.ServerConfig

	member  *Member
	command *exec.Cmd
	id      atomic.Uint64
	leader  atomic.Uint64
	version atomic.Pointer[string]
	ready   chan struct{}
	ended   chan struct{}
	// These may be read after ended is closed.
	lastLine       string
	hasClosedFiles bool
}

// Launch starts the member's process. The framework's listeners stay open, and relay to it.
func (m *Member) Launch() error {
	peerAddress, clientAddress := newAddress(), newAddress()
	p, err := startProcess(m, m.flags(peerAddress, clientAddress))
	if err != nil {
		return err
	}
	m.Server, m.RaftHandler, m.Closed = p, &testutil.PauseableHandler{}, false
	for _, listener := range m.PeerListeners {
		p.relay(listener, peerAddress)
	}
	for !p.hasEnded() && (p.MemberID() == 0 || !isListening(clientAddress)) {
		time.Sleep(pollInterval)
	}
	if p.MemberID() == 0 {
		return fmt.Errorf("the server did not start: %s", p.lastLine)
	}
	for _, listener := range append(m.ClientListeners, m.GRPCListener) {
		p.relay(listener, clientAddress)
	}
	if m.Client != nil {
		return nil
	}
	select {
	case <-p.ready:
		m.Client, err = NewClientV3(m)
		return err
	case <-p.ended:
		return fmt.Errorf("the server ended before it was ready: %s", p.lastLine)
	}
}

func startProcess(m *Member, flags []string) (*Process, error) {
	p := &Process{
		Cfg:     m.ServerConfig,
		member:  m,
		command: exec.Command(os.Getenv(programVariable), flags...),
		ready:   make(chan struct{}),
		ended:   make(chan struct{}),
	}
	log, err := p.command.StderrPipe()
	if err != nil {
		return nil, err
	}
	if err := p.command.Start(); err != nil {
		return nil, err
	}
	processes.Store(p.command.Process.Pid, p)
	// The runner looks for this line: a test without it has not judged the program.
	fmt.Fprintln(os.Stderr, "started a server process:", p.command)
	go func() {
		p.follow(log)
		p.command.Wait()
		m.Logger.Info("the server process ended: " + p.command.ProcessState.String())
		close(p.ended)
	}()
	return p, nil
}

// follow reads the log to its end, and passes it to the member's logger, which some tests search.
func (p *Process) follow(log io.Reader) {
	markReady := sync.OnceFunc(func() { close(p.ready) })
	for reader := bufio.NewReader(log); ; {
		line, err := reader.ReadString('\n')
		if err != nil {
			return
		}
		p.lastLine = strings.TrimSpace(line)
		p.member.Logger.Info(p.lastLine)
		if found := idLine.FindStringSubmatch(line); found != nil {
			p.id.Store(parseID(found[1]))
		} else if found := leaderLine.FindStringSubmatch(line); found != nil {
			p.leader.Store(parseID(found[1]))
		} else if found := versionLine.FindStringSubmatch(line); found != nil {
			p.version.Store(&found[1])
		} else if strings.Contains(line, "ready to serve client requests") {
			markReady()
		} else if strings.Contains(line, "closed etcd server") {
			p.hasClosedFiles = true
		}
	}
}

func (p *Process) MemberID() types.ID           { return types.ID(p.id.Load()) }
func (p *Process) Lead() uint64                 { return p.leader.Load() }
func (p *Process) Leader() types.ID             { return types.ID(p.Lead()) }
func (p *Process) ClusterVersion() *string      { return p.version.Load() }
func (p *Process) ReadyNotify() <-chan struct{} { return p.ready }
func (p *Process) StopNotify() <-chan struct{}  { return p.ended }

func (p *Process) Alarm(ctx context.Context, request *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	return ToGRPC(p.member.Client).Maintenance.Alarm(ctx, request)
}

// TryTransferLeadershipOnShutdown shuts down, which is when a process hands over its leadership.
func (p *Process) TryTransferLeadershipOnShutdown() error {
	err := p.command.Process.Signal(syscall.SIGTERM)
	<-p.ended
	return err
}

// HardStop ends the process. An embedded server closes its files, but does not hand over its
// leadership. SIGTERM would do both, so a leader that was started with peers is killed.
func (p *Process) HardStop() {
	if p.Leader() != p.MemberID() || len(p.Cfg.InitialPeerURLsMap) == 1 {
		p.command.Process.Signal(syscall.SIGTERM)
		select {
		case <-p.ended:
		case <-time.After(stopTimeout):
		}
	}
	p.command.Process.Kill()
	<-p.ended
	if !p.hasClosedFiles {
		// This skips the framework's check of the data directory, which assumes a clean stop.
		p.member.Closed = true
	}
}

func (p *Process) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// newAddress has a free port, since each test has its own network namespace.
func newAddress() string {
	return fmt.Sprintf("127.0.0.1:%d", BasePort+atomic.AddInt32(&UniqueCount, 1))
}

func isListening(address string) bool {
	conn, err := net.Dial("tcp", address)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// parseID returns 0, which is no member, for an empty text.
func parseID(hex string) uint64 {
	id, _ := types.IDFromString(hex)
	return uint64(id)
}
