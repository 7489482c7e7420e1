package main

// The traffic of a Kubernetes cluster with 20 pods on each node, and one API server for each member.
// All rates grow with the number of pods. The comments give them for 40,000.

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
)

var duration = flag.Duration("duration", 10*time.Minute, "how long the load \"production\" lasts")

const (
	podsPerNode = 20
	eventBytes  = 700
	// Kubernetes keeps events for an hour. With this TTL they expire during the run.
	eventSeconds = 120
	putsPerTxn   = 100
	pageLimit    = 500
	// This limit only turns a lost watch event into a failure.
	deliveryLimit = time.Minute
)

var failures, failedUpdates atomic.Int64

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
	name         func(i int) string
	count, bytes int
	clients      []*clientv3.Client
}

func newResource(prefix string, count, bytes int) *resource {
	name := func(i int) string { return fmt.Sprintf("%sobject-%08d", prefix, i) }
	r := &resource{prefix: prefix, name: name, count: count, bytes: bytes}
	for _, url := range urls() {
		r.clients = append(r.clients, connect([]string{url}))
	}
	return r
}

func resources() (pods, nodes, nodeLeases *resource) {
	pods = newResource(root, *count, *size)
	pods.name = object
	nodes = newResource("/registry/minions/", *count/podsPerNode, 8192)
	return pods, nodes, newResource("/registry/leases/kube-node-lease/", nodes.count, 500)
}

func (r *resource) client(i int) *clientv3.Client { return r.clients[i%len(r.clients)] }

// pick visits all objects in an order that looks random.
func (r *resource) pick(i int) string { return r.name(i * 1_000_003 % r.count) }

func (r *resource) update(i int) {
	name := r.pick(i)
	exists := clientv3.Compare(clientv3.ModRevision(name), ">", 0)
	put := clientv3.OpPut(name, value(i, r.bytes))
	reply, err := r.client(i).Txn(ctx).If(exists).Then(put).Else(clientv3.OpGet(name)).Commit()
	if !isAnswered(err) {
		failedUpdates.Add(1)
	} else if !reply.Succeeded {
		log.Fatalf("%s is missing", name)
	}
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

// populate writes the objects that "production" needs.
func populate() {
	pods, nodes, nodeLeases := resources()
	for _, r := range []*resource{pods, nodes, nodeLeases} {
		each((r.count+putsPerTxn-1)/putsPerTxn, 4, func(txn int) {
			var puts []clientv3.Op
			for i := txn * putsPerTxn; i < min(r.count, (txn+1)*putsPerTxn); i++ {
				puts = append(puts, clientv3.OpPut(r.name(i), value(i, r.bytes)))
			}
			must(r.client(txn).Txn(ctx).Then(puts...).Commit())
		})
	}
}

// A stream is one kind of call on single objects.
type stream struct {
	perSecond float64
	call      func(i int)
	begun     atomic.Int64
}

func (s *stream) next() { s.call(int(s.begun.Add(1)) - 1) }

// traffic has the connections and watches of the API servers.
type traffic struct {
	// Watchers get the changes of updates, which are the first of the streams.
	streams, updates      []*stream
	delivered, eventLease atomic.Int64
	// The revision of the next compaction.
	older int64
}

func newTraffic() *traffic {
	t := &traffic{}
	pods, nodes, nodeLeases := resources()
	// The events of an earlier run may still exist.
	events := newResource(fmt.Sprintf("/registry/events/run-%d/", revision()), 0, eventBytes)
	for _, r := range []*resource{pods, nodes, nodeLeases} {
		r.watch(&t.delivered)
	}
	getPod := func(i int) {
		if reply, err := pods.client(i).Get(ctx, pods.pick(7*i)); isAnswered(err) {
			expect("bytes", len(reply.Kvs[0].Value), pods.bytes)
		}
	}
	createEvent := func(i int) {
		isNew := clientv3.Compare(clientv3.ModRevision(events.name(i)), "=", 0)
		put := clientv3.OpPut(events.name(i), value(i, events.bytes), clientv3.WithLease(clientv3.LeaseID(t.eventLease.Load())))
		_, err := events.client(i).Txn(ctx).If(isNew).Then(put).Commit()
		isAnswered(err)
	}
	// Each second, 40 pods change, 40 are read, and 40 events are created.
	churn := float64(pods.count) / 1000
	t.updates = []*stream{
		// A kubelet renews its lease every 10 s, and reports its status every 300 s: 207 writes a second.
		{perSecond: float64(nodes.count) / 10, call: nodeLeases.update},
		{perSecond: float64(nodes.count) / 300, call: nodes.update},
		{perSecond: churn, call: pods.update},
	}
	t.streams = append(t.updates, &stream{perSecond: churn, call: getPod}, &stream{perSecond: churn, call: createEvent})
	return t
}

// grant replaces the lease that new events share.
func (t *traffic) grant(seconds int64) {
	if lease, err := client.Grant(ctx, seconds); isAnswered(err) {
		t.eventLease.Store(int64(lease.ID))
	}
}

// run makes the calls at their rates, with a list, a compaction and a new lease in each minute.
func (t *traffic) run(length time.Duration) *schedule {
	t.grant(eventSeconds)
	t.older = revision()
	s, random := &schedule{start: time.Now(), length: length}, rand.New(rand.NewSource(1))
	for _, one := range t.streams {
		s.atRate(one.perSecond, random, one.next)
	}
	s.eachMinute(5, func() { listAll(pageLimit) })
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
	most := 0
	for _, one := range t.updates {
		most += int(one.begun.Load()) * len(urls())
	}
	// A failed update may have happened or not.
	least := most - int(failedUpdates.Load())*len(urls())
	for end := time.Now().Add(deliveryLimit); int(t.delivered.Load()) < least && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
	if got := int(t.delivered.Load()); got < least || got > most {
		log.Fatalf("%d watch events, but %d to %d were expected", got, least, most)
	}
}

// production prints the latencies of the calls on single objects, as a line of JSON.
func production() {
	t := newTraffic()
	s := t.run(*duration)
	// This compaction waits for the earlier ones, so that their whole cost is measured.
	must(client.Compact(ctx, t.older, clientv3.WithCompactPhysical()))
	t.expectEvents()
	must(0, json.NewEncoder(os.Stdout).Encode(s.figures()))
}
