package robustness

// This file chooses the clusters and faults of `npm run suite -- robustness`. The traffic, the
// injection and all checks are those of etcd's testRobustness.

import (
	"context"
	"fmt"
	"math/rand"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/coreos/go-semver/semver"
	"github.com/stretchr/testify/require"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest"

	"go.etcd.io/etcd/pkg/v3/proxy"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/tests/v3/framework/e2e"
	"go.etcd.io/etcd/tests/v3/robustness/failpoint"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/scenarios"
)

// The members of a mixed cluster. The suite takes the member after the leader as "a follower".
const (
	etcdMember = iota
	quordMember
	eitherMember
)

// The framework asks for a program's version dozens of times, and starts it for each.
func init() {
	ask := e2e.GetVersionFromBinary
	known := map[string]*semver.Version{}
	e2e.GetVersionFromBinary = func(path string) (_ *semver.Version, err error) {
		if known[path] == nil {
			known[path], err = ask(path)
		}
		return known[path], err
	}
}

func TestList(t *testing.T) {
	for _, s := range allScenarios(t, seeded(t)) {
		fmt.Println("scenario:", s.Name)
	}
}

// TestScenario has the subtests quord/NAME and mixed/NAME.
func TestScenario(t *testing.T) {
	testRunner.BeforeTest(t)
	random := seeded(t)
	for _, s := range allScenarios(t, random) {
		etcdMembers := []int{etcdMember, eitherMember}[:1+random.Intn(2)]
		leader := random.Intn(3)
		t.Run("quord/"+s.Name, func(t *testing.T) { run(t, s, nil) })
		s.Cluster.ClusterSize, s.Cluster.InitialLeaderIndex = 3, leader
		t.Run("mixed/"+s.Name, func(t *testing.T) { run(t, s, etcdMembers) })
	}
}

func seeded(t *testing.T) *rand.Rand {
	seed, err := strconv.ParseInt(os.Getenv("QUORD_SEED"), 10, 64)
	require.NoError(t, err)
	return rand.New(rand.NewSource(seed))
}

func allScenarios(t *testing.T, random *rand.Rand) []scenarios.TestScenario {
	all := scenarios.Regression(t)
	for _, fault := range failpoint.All {
		all = append(all, scenarioOf(t, fault, random))
	}
	return all
}

// scenarioOf gives a fault one of the suite's kinds of traffic, and three members on which it can happen.
func scenarioOf(t *testing.T, fault failpoint.Failpoint, random *rand.Rand) scenarios.TestScenario {
	traits := failpoint.TraitsOf(fault)
	// With few writes, a member takes long to fall behind by a snapshot.
	choices := slices.DeleteFunc(scenarios.Exploratory(t), func(s scenarios.TestScenario) bool {
		return traits.NeedsSnapshot && !strings.HasPrefix(s.Name, "EtcdHighTraffic")
	})
	s := choices[random.Intn(len(choices))]
	s.Name, s.Failpoint = nameOf(fault), fault
	s.Cluster = *e2e.NewConfig(
		e2e.WithGoFailEnabled(strings.Contains(s.Name, "=")),
		e2e.WithPeerProxy(traits.NeedsProxy),
		e2e.WithIsPeerTLS(traits.NeedsProxy),
		e2e.WithSnapshotCount(50),
		e2e.WithSnapshotCatchUpEntries(100),
		e2e.WithCompactionBatchLimit(10),
		e2e.WithWatchProcessNotifyInterval(100*time.Millisecond),
	)
	server := &s.Cluster.ServerConfig
	// Many faults last one second, which must be enough to cause an election.
	server.TickMs, server.ElectionMs = 50, 500
	switch {
	case traits.Compacts:
		s.Profile.Compaction = nil
	case fault == failpoint.BeforeApplyOneConfChangeSleep:
		// A restart applies the founding changes again only if no snapshot covers them.
		server.SnapshotCount = etcdserver.DefaultSnapshotCount
	case fault == failpoint.MemberDowngrade, fault == failpoint.MemberDowngradeUpgrade:
		// The suite allows no snapshot to be sent during a downgrade (etcd #19147).
		server.SnapshotCatchUpEntries = etcdserver.DefaultSnapshotCatchUpEntries
	}
	return s
}

// nameOf tells the two blackholes apart, which have one name in the suite.
func nameOf(fault failpoint.Failpoint) string {
	if fault == failpoint.BlackholeUntilSnapshot {
		return "blackholeUntilSnapshot"
	}
	return fault.Name()
}

func run(t *testing.T, s scenarios.TestScenario, etcdMembers []int) {
	fmt.Println("fault:", nameOf(s.Failpoint))
	s.Cluster.Logger = zaptest.NewLogger(t)
	traits := failpoint.TraitsOf(s.Failpoint)
	if traits.NeedsSnapshot {
		s.Failpoint = failpoint.UntilSnapshot(s.Failpoint)
		// The blackhole blocks only the connections to a member. With its own settings, quord keeps up
		// over the others, and needs no snapshot. See test/reliability/robustness/README.md.
		s.Cluster.EnvVars = map[string]string{"ETCD_RAFT_READ_TIMEOUT": "2m", "QUORD_INFLIGHT_MESSAGES": "64"}
	}
	cluster, err := e2e.InitEtcdProcessCluster(t, &s.Cluster)
	require.NoError(t, err)
	defer forcestopCluster(cluster)
	for _, i := range etcdMembers {
		cluster.Procs[i].Config().ExecPath = os.Getenv("QUORD_OTHER_SERVER")
	}
	if len(etcdMembers) > 0 {
		if traits.Target != "" {
			s.Failpoint = onQuord{s.Failpoint}
		}
		// The members have their ports for gofail by now. The start would demand that etcd answers there.
		s.Cluster.GoFailEnabled = false
	}
	_, err = e2e.StartEtcdProcessCluster(t.Context(), t, cluster, &s.Cluster)
	require.NoError(t, err)
	for _, member := range cluster.Procs {
		if member.PeerProxy() != nil {
			go printErrors(member.PeerProxy())
		}
	}
	testRobustness(t.Context(), t, s.Cluster.Logger, s, cluster)
}

// A proxy accepts no connection while 16 of its errors are unread, and the suite reads none. Each
// dial of a member that is down adds one, so a restart of a second would cut that member off for good.
func printErrors(server proxy.Server) {
	for {
		select {
		case err := <-server.Error():
			fmt.Println("peer proxy:", err)
		case <-server.Done():
			return
		}
	}
}

// onQuord makes a fault that acts inside one member choose quord's, since etcd is built without failpoints.
type onQuord struct{ failpoint.Failpoint }

func (f onQuord) Inject(
	ctx context.Context, t *testing.T, lg *zap.Logger, cluster *e2e.EtcdProcessCluster, base time.Time, ids identity.Provider,
) (_ []report.ClientReport, err error) {
	shown := *cluster
	switch failpoint.TraitsOf(f.Failpoint).Target {
	case failpoint.AnyMember:
		shown.Procs = []e2e.EtcdProcess{cluster.Procs[quordMember]}
	case failpoint.Leader:
		err = cluster.MoveLeader(ctx, t, quordMember)
	case failpoint.Follower:
		err = cluster.MoveLeader(ctx, t, etcdMember)
	}
	if err != nil {
		return nil, err
	}
	return f.Failpoint.Inject(ctx, t, lg, &shown, base, ids)
}
