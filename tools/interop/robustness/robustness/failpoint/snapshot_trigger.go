package failpoint

import (
	"context"
	"errors"
	"testing"
	"time"

	"go.uber.org/zap"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/framework/e2e"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/report"
)

// Some failpoints come a little after a snapshot's installation, when the member already serves.
const exitWait = 5 * time.Second

// UntilSnapshot makes a crash that needs a snapshot repeat its blackhole if the member has caught up
// from the log. The suite measures the lag by applied revisions, so it ends the blackhole too early
// for a member that is slow to apply its entries. Other faults are returned as they are.
func UntilSnapshot(fault Failpoint) Failpoint {
	if f, ok := fault.(goPanicFailpoint); ok {
		if blackhole, ok := f.trigger.(triggerBlackhole); ok {
			f.trigger = triggerSnapshot{blackhole}
			return f
		}
	}
	return fault
}

type triggerSnapshot struct{ triggerBlackhole }

// The suite repeats a trigger that fails, until the fault's deadline. A member that never serves a
// linearizable read gets no second blackhole, so its hang fails the run at that deadline.
func (s triggerSnapshot) Trigger(
	ctx context.Context, t *testing.T, member e2e.EtcdProcess, cluster *e2e.EtcdProcessCluster, base time.Time, ids identity.Provider,
) ([]report.ClientReport, error) {
	if _, err := s.triggerBlackhole.Trigger(ctx, t, member, cluster, base, ids); err != nil {
		return nil, err
	}
	for caughtUp := false; ctx.Err() == nil; caughtUp = servesRead(ctx, member) {
		if exitsSoon(member) {
			return nil, nil
		}
		if caughtUp {
			return nil, errors.New("the member has caught up without reaching the failpoint")
		}
	}
	return nil, ctx.Err()
}

func exitsSoon(member e2e.EtcdProcess) bool {
	for end := time.Now().Add(exitWait); member.IsRunning(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

func servesRead(ctx context.Context, member e2e.EtcdProcess) bool {
	client, err := clientv3.New(clientv3.Config{Endpoints: member.EndpointsGRPC(), Logger: zap.NewNop()})
	if err != nil {
		return false
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, exitWait)
	defer cancel()
	_, err = client.Get(ctx, "caught-up")
	return err == nil
}
