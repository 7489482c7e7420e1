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
	"slices"
	"sync"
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

// A schedule begins calls at fixed times, whether or not the earlier ones have ended.
type schedule struct {
	start     time.Time
	calls     sync.WaitGroup
	mutex     sync.Mutex
	latencies []time.Duration
}

// atRate spreads calls as independent callers would, and returns their number. A latency counts from
// the time at which the call was due, so a member that stands still is charged for every call.
func (s *schedule) atRate(perSecond float64, random *rand.Rand, call func(i int)) int {
	offsets := make([]time.Duration, int(perSecond*duration.Seconds()))
	for i := range offsets {
		offsets[i] = time.Duration(random.Int63n(int64(*duration)))
	}
	slices.Sort(offsets)
	s.calls.Go(func() {
		for i, offset := range offsets {
			due := s.start.Add(offset)
			time.Sleep(time.Until(due))
			s.calls.Go(func() {
				call(i)
				s.mutex.Lock()
				defer s.mutex.Unlock()
				s.latencies = append(s.latencies, time.Since(due))
			})
		}
	})
	return len(offsets)
}

// eachMinute runs work whose own duration is not measured, at this second of each minute.
func (s *schedule) eachMinute(second time.Duration, work func()) {
	s.calls.Go(func() {
		for offset := second * time.Second; offset < *duration; offset += time.Minute {
			time.Sleep(time.Until(s.start.Add(offset)))
			work()
		}
	})
}

// production prints the latencies of the calls on single objects, as a line of JSON.
func production() {
	pods, nodes, nodeLeases := resources()
	// The events of an earlier run may still exist.
	events := newResource(fmt.Sprintf("/registry/events/run-%d/", revision()), 0, eventBytes)
	var delivered, eventLease atomic.Int64
	for _, r := range []*resource{pods, nodes, nodeLeases} {
		r.watch(&delivered)
	}
	// The events of a minute share a lease.
	grant := func() { eventLease.Store(int64(must(client.Grant(ctx, eventSeconds)).ID)) }
	grant()
	older := revision()

	s, random := schedule{start: time.Now()}, rand.New(rand.NewSource(1))
	// A kubelet renews its lease every 10 s, and reports its status every 300 s: 207 writes a second.
	updates := s.atRate(float64(nodes.count)/10, random, nodeLeases.update)
	updates += s.atRate(float64(nodes.count)/300, random, nodes.update)
	// Each second, 40 pods change, 40 are read, and 40 events are created.
	churn := float64(pods.count) / 1000
	updates += s.atRate(churn, random, pods.update)
	s.atRate(churn, random, func(i int) {
		if reply, err := pods.client(i).Get(ctx, pods.pick(7*i)); isAnswered(err) {
			expect("bytes", len(reply.Kvs[0].Value), pods.bytes)
		}
	})
	s.atRate(churn, random, func(i int) {
		isNew := clientv3.Compare(clientv3.ModRevision(events.name(i)), "=", 0)
		put := clientv3.OpPut(events.name(i), value(i, events.bytes), clientv3.WithLease(clientv3.LeaseID(eventLease.Load())))
		_, err := events.client(i).Txn(ctx).If(isNew).Then(put).Commit()
		isAnswered(err)
	})
	s.eachMinute(5, func() { listAll(pageLimit) })
	// As in Kubernetes, a compaction keeps the revisions since the compaction before it.
	s.eachMinute(40, func() {
		_, err := client.Compact(ctx, older)
		isAnswered(err)
		older = revision()
	})
	s.eachMinute(59, grant)
	s.calls.Wait()
	// This compaction waits for the earlier ones, so that their whole cost is measured.
	must(client.Compact(ctx, older, clientv3.WithCompactPhysical()))

	// A failed update may have happened or not.
	most := updates * len(urls())
	least := most - int(failedUpdates.Load())*len(urls())
	for end := time.Now().Add(deliveryLimit); int(delivered.Load()) < least && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
	if got := int(delivered.Load()); got < least || got > most {
		log.Fatalf("%d watch events, but %d to %d were expected", got, least, most)
	}
	slices.Sort(s.latencies)
	ms := func(share float64) float64 { return s.latencies[int(share*float64(len(s.latencies)))].Seconds() * 1000 }
	must(0, json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"medianMs": ms(0.5), "p99Ms": ms(0.99), "p999Ms": ms(0.999), "failedCalls": float64(failures.Load()),
	}))
}
