package main

// Single calls as Kubernetes sends them, with one API server for each member. Their shares and sizes follow
// a recording of a control plane with 30 nodes and 200 pods. The bursts of rollouts, the start of an API
// server and its idle watches are left out: a benchmark of those needs the real programs.

import (
	"errors"
	"fmt"
	"log"
	"math/rand"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
)

const (
	podsPerNode = 20
	// Kubernetes keeps events for an hour. With this TTL they expire during a long run.
	eventSeconds = 120
	putsPerTxn   = 100
	// This limit only turns a lost watch event into a failure.
	deliveryLimit = time.Minute
)

var failures, updatesBegun, updatesFailed atomic.Int64

// isAnswered counts the errors of a cluster that is in trouble, such as timeouts. Others end the load.
func isAnswered(err error) bool {
	var refusal rpctypes.EtcdError
	if errors.As(err, &refusal) && refusal.Code() == codes.Unavailable {
		failures.Add(1)
		return false
	}
	return must(true, err)
}

// A resource is a kind of object. Each API server has a connection of its own for each resource.
type resource struct {
	prefix       string
	count, bytes int
	clients      []*clientv3.Client
}

func newResource(prefix string, count, bytes int) *resource {
	r := &resource{prefix: prefix, count: count, bytes: bytes}
	for _, url := range urls() {
		r.clients = append(r.clients, connect([]string{url}))
	}
	return r
}

func (r *resource) name(i int) string { return fmt.Sprintf("%sobject-%08d", r.prefix, i) }

func (r *resource) client(i int) *clientv3.Client { return r.clients[i%len(r.clients)] }

// pick visits all objects in an order that looks random.
func (r *resource) pick(i int) string { return r.name(i * 1_000_003 % r.count) }

func (r *resource) fill() {
	each((r.count+putsPerTxn-1)/putsPerTxn, 4, func(txn int) {
		var puts []clientv3.Op
		for i := txn * putsPerTxn; i < min(r.count, (txn+1)*putsPerTxn); i++ {
			puts = append(puts, clientv3.OpPut(r.name(i), value(i, r.bytes)))
		}
		must(r.client(txn).Txn(ctx).Then(puts...).Commit())
	})
}

func (r *resource) get(i int) {
	if reply, err := r.client(i).Get(ctx, r.pick(i)); isAnswered(err) {
		expect("bytes", len(reply.Kvs[0].Value), r.bytes)
	}
}

func (r *resource) update(i int) {
	updatesBegun.Add(1)
	if reply, err := r.putIf(i, ">"); !isAnswered(err) {
		updatesFailed.Add(1)
	} else if !reply.Succeeded {
		log.Fatalf("%s is missing", r.pick(i))
	}
}

// conflict is an update whose comparison fails, so that the caller gets the present object.
func (r *resource) conflict(i int) {
	if reply, err := r.putIf(i, "="); isAnswered(err) && reply.Succeeded {
		log.Fatalf("%s was missing", r.pick(i))
	}
}

// putIf compares the revision of an object with 0, which is that of a missing key.
func (r *resource) putIf(i int, relation string) (*clientv3.TxnResponse, error) {
	name := r.pick(i)
	condition := clientv3.Compare(clientv3.ModRevision(name), relation, 0)
	put := clientv3.OpPut(name, value(i, r.bytes))
	return r.client(i).Txn(ctx).If(condition).Then(put).Else(clientv3.OpGet(name)).Commit()
}

func (r *resource) create(i int, lease clientv3.LeaseID) {
	isNew := clientv3.Compare(clientv3.ModRevision(r.name(i)), "=", 0)
	put := clientv3.OpPut(r.name(i), value(i, r.bytes), clientv3.WithLease(lease))
	_, err := r.client(i).Txn(ctx).If(isNew).Then(put).Commit()
	isAnswered(err)
}

func (r *resource) delete(i int) {
	exists := clientv3.Compare(clientv3.ModRevision(r.name(i)), ">", 0)
	_, err := r.client(i).Txn(ctx).If(exists).Then(clientv3.OpDelete(r.name(i))).Commit()
	isAnswered(err)
}

// watch fills the watch cache of each API server, and counts the events that they get.
func (r *resource) watch(delivered *atomic.Int64) {
	options := []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(revision() + 1)}
	for _, one := range r.clients {
		go func() {
			for response := range one.Watch(ctx, r.prefix, options...) {
				must(0, response.Err())
				delivered.Add(int64(len(response.Events)))
			}
		}()
	}
}

// traffic has the connections and watches of the API servers.
type traffic struct {
	// A hundred calls in a shuffled order, which repeats.
	mix                          []func()
	begun, delivered, eventLease atomic.Int64
	// The revision of the next compaction.
	older int64
}

// newTraffic fills the store, and starts the watches.
func newTraffic() *traffic {
	t := &traffic{}
	pods := newResource(root, *count, 4900)
	nodes := newResource("/registry/minions/", *count/podsPerNode, 6300)
	leases := newResource("/registry/leases/", nodes.count, 500)
	// These also stand for deployments, endpoints and their slices.
	replicaSets := newResource("/registry/replicasets/", *count/5, 4000)
	events := newResource("/registry/events/", 0, 600)
	for _, r := range []*resource{pods, nodes, leases, replicaSets} {
		r.fill()
		r.watch(&t.delivered)
	}
	t.add(28, pods.get)
	t.add(20, func(i int) { events.create(i, clientv3.LeaseID(t.eventLease.Load())) })
	t.add(17, leases.update)
	t.add(17, pods.update)
	t.add(14, replicaSets.update)
	t.add(2, nodes.update)
	t.add(1, pods.conflict)
	// This deletes an event of the last twenty, which is unlikely to have expired.
	t.add(1, func(i int) { events.delete(20 * i) })
	rand.New(rand.NewSource(1)).Shuffle(len(t.mix), func(i, j int) { t.mix[i], t.mix[j] = t.mix[j], t.mix[i] })
	return t
}

// add gives a kind of call its percentage. The calls of one kind are numbered from 0.
func (t *traffic) add(percent int, call func(i int)) {
	var begun atomic.Int64
	for range percent {
		t.mix = append(t.mix, func() { call(int(begun.Add(1)) - 1) })
	}
}

func (t *traffic) next() { t.mix[int(t.begun.Add(1))%len(t.mix)]() }

// grant replaces the lease that new events share.
func (t *traffic) grant(seconds int64) {
	if lease, err := client.Grant(ctx, seconds); isAnswered(err) {
		t.eventLease.Store(int64(lease.ID))
	}
}

// run makes the calls at their rate, with a compaction and a new lease in each minute.
func (t *traffic) run(length time.Duration) *schedule {
	t.grant(eventSeconds)
	t.older = revision()
	s := &schedule{start: time.Now(), length: length}
	s.atRate(*rate, rand.New(rand.NewSource(1)), t.next)
	// As in Kubernetes, a compaction keeps the revisions since the compaction before it.
	s.eachMinute(40, func() {
		_, err := client.Compact(ctx, t.older)
		isAnswered(err)
		t.older = revision()
	})
	s.eachMinute(59, func() { t.grant(eventSeconds) })
	s.calls.Wait()
	return s
}

// expectEvents waits until each watcher has the event of each update.
func (t *traffic) expectEvents() {
	most := int(updatesBegun.Load()) * len(urls())
	// A failed update may have happened or not.
	least := most - int(updatesFailed.Load())*len(urls())
	for end := time.Now().Add(deliveryLimit); int(t.delivered.Load()) < least && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
	if got := int(t.delivered.Load()); got < least || got > most {
		log.Fatalf("%d watch events, but %d to %d were expected", got, least, most)
	}
}
