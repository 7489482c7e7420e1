package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// All loads but "create" and "populate" need the objects, and "catch-up" must follow "update".
var loads = map[string]func(){
	"create":          create,
	"update":          update,
	"catch-up":        catchUp,
	"get":             get,
	"list-namespaces": listNamespaces,
	"list-500":        func() { listAll(500) },
	"list-10000":      func() { listAll(10_000) },
	"list-json":       listJSON,
	"snapshot":        snapshot,
	"hash":            hash,
	"put-large":       putLarge,
	"get-large":       getLarge,
	"txns":            txns,
	"put-alone":       putAlone,
	"renew":           renew,
	"connect-grpc":    connectGrpc,
	"connect-json":    connectJSON,
	"clear":           clearAll,
	"burst":           burst,
	"calm":            calm,
	"populate":        populate,
	"production":      production,
	"steps":           steps,
}

const (
	largeBytes = 1_000_000
	largeCount = 200
	// Bytes in a page of a list at most. gRPC's limit for a message is 2 GiB.
	pageBytesMax = 64 << 20
)

// writers keeps the bytes under way below the members' limits when objects are large.
func writers() int { return max(8, min(callers, (8<<20) / *size)) }

func updates() int { return *count * 3 / 10 }

func create() {
	each(*count, writers(), func(i int) {
		isNew := clientv3.Compare(clientv3.ModRevision(object(i)), "=", 0)
		put := clientv3.OpPut(object(i), value(i, *size))
		if !must(client.Txn(ctx).If(isNew).Then(put).Commit()).Succeeded {
			expect("objects that existed", 1, 0)
		}
	})
}

func update() {
	var watchers sync.WaitGroup
	watch(&watchers, revision()+1)
	each(updates(), writers(), func(i int) {
		name := object(scattered(i))
		exists := clientv3.Compare(clientv3.ModRevision(name), ">", 0)
		put := clientv3.OpPut(name, value(i+1, *size))
		must(client.Txn(ctx).If(exists).Then(put).Else(clientv3.OpGet(name)).Commit())
	})
	watchers.Wait()
}

func catchUp() {
	var watchers sync.WaitGroup
	watch(&watchers, revision()+1-int64(updates()))
	watchers.Wait()
}

// watch has one watcher for each namespace read the events of "update", with previous values.
func watch(watchers *sync.WaitGroup, from int64) {
	var wanted [namespaces]int
	for i := range updates() {
		wanted[scattered(i)%namespaces]++
	}
	for n, want := range wanted {
		responses := client.Watch(ctx, namespace(n), clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(from))
		watchers.Go(func() {
			got := 0
			for got < want {
				response := <-responses
				must(0, response.Err())
				for _, event := range response.Events {
					expect("bytes of an event", len(event.Kv.Value)+len(event.PrevKv.Value), 2**size)
					got++
				}
			}
			expect("events", got, want)
		})
	}
}

func get() {
	each(*count, writers(), func(i int) {
		expect("bytes", len(must(client.Get(ctx, object(scattered(i)))).Kvs[0].Value), *size)
	})
}

func listNamespaces() {
	found := 0
	for n := range namespaces {
		found += len(must(client.Get(ctx, namespace(n), clientv3.WithPrefix())).Kvs)
	}
	expect("objects", found, *count)
}

func listAll(limit int) {
	options := []clientv3.OpOption{
		clientv3.WithRange(clientv3.GetPrefixRangeEnd(root)),
		clientv3.WithLimit(int64(min(limit, pageBytesMax / *size))),
		clientv3.WithRev(revision()),
	}
	found := 0
	for from, more := root, true; more; {
		page := must(client.Get(ctx, from, options...))
		found += len(page.Kvs)
		from, more = string(page.Kvs[len(page.Kvs)-1].Key)+"\x00", page.More
	}
	expect("objects", found, *count)
}

// listJSON counts the objects and does not decode them: Go's decoder is slower than either server.
func listJSON() {
	web := http.Client{Transport: &http.Transport{TLSClientConfig: secure}}
	var body bytes.Buffer
	found := 0
	for n := range namespaces {
		query := map[string][]byte{"key": []byte(namespace(n)), "range_end": []byte(clientv3.GetPrefixRangeEnd(namespace(n)))}
		url := urls()[n%len(urls())] + "/v3/kv/range"
		response := must(web.Post(url, "application/json", bytes.NewReader(must(json.Marshal(query)))))
		body.Reset()
		must(body.ReadFrom(response.Body))
		must(0, response.Body.Close())
		found += bytes.Count(body.Bytes(), []byte(`"value":`))
	}
	expect("objects", found, *count)
}

func snapshot() { must(io.Copy(io.Discard, must(connect(urls()[:1]).Snapshot(ctx)))) }

func hash() { must(client.HashKV(ctx, urls()[0], 0)) }

func putLarge() {
	each(largeCount, 4, func(i int) { must(client.Put(ctx, fmt.Sprint("/large/", i), value(i, largeBytes))) })
}

func getLarge() {
	each(2*largeCount, 4, func(i int) {
		expect("bytes", len(must(client.Get(ctx, fmt.Sprint("/large/", i%largeCount))).Kvs[0].Value), largeBytes)
	})
}

// txns writes objects of at most 4 KiB, so that 128 of them fit into a request.
func txns() {
	each(400, 4, func(i int) {
		puts := make([]clientv3.Op, 128)
		for j := range puts {
			puts[j] = clientv3.OpPut(fmt.Sprintf("/batch/%04d/%03d", i, j), value(j, min(*size, 4096)))
		}
		must(client.Txn(ctx).Then(puts...).Commit())
	})
}

func putAlone() {
	each(min(2000, *count), 1, func(i int) { must(client.Put(ctx, "/alone", value(i, *size))) })
}

// burst lists all objects three times, as API servers do when they start, and overwrites a fifth.
func burst() {
	for range 3 {
		listAll(*count)
	}
	each(*count/5, writers(), func(i int) { must(client.Put(ctx, object(scattered(i)), value(i+2, *size))) })
}

// calm makes 200 puts a second for 15 s. Its figure is the longest time that one of them took.
func calm() {
	ticks := time.Tick(5 * time.Millisecond)
	for end := time.Now().Add(15 * time.Second); time.Now().Before(end); <-ticks {
		start := time.Now()
		must(client.Put(ctx, "/calm", value(0, min(*size, 4096))))
		longestWait = max(longestWait, time.Since(start))
	}
}

// renew sends renewals on one stream to each member, with 100 of them unanswered at a time.
func renew() {
	const leases, rounds = 100, 300
	each(len(urls()), len(urls()), func(member int) {
		one := connect(urls()[member : member+1])
		var ids []int64
		for range leases {
			ids = append(ids, int64(must(one.Grant(ctx, 3600)).ID))
		}
		stream := must(pb.NewLeaseClient(one.ActiveConnection()).LeaseKeepAlive(ctx))
		for range rounds {
			for _, id := range ids {
				must(0, stream.Send(&pb.LeaseKeepAliveRequest{ID: id}))
			}
			for range ids {
				expect("TTL", int(must(stream.Recv()).TTL), 3600)
			}
		}
	})
}

func connectGrpc() {
	each(2000, 8, func(i int) {
		one := connect([]string{urls()[i%len(urls())]})
		defer one.Close()
		must(one.Get(ctx, "absent"))
	})
}

func connectJSON() {
	web := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: secure}}
	each(2000, 8, func(i int) {
		url := urls()[i%len(urls())] + "/v3/kv/range"
		response := must(web.Post(url, "application/json", strings.NewReader(`{"key":"YWJzZW50"}`)))
		defer response.Body.Close()
		must(io.Copy(io.Discard, response.Body))
		expect("status", response.StatusCode, http.StatusOK)
	})
}

func clearAll() {
	deleted := must(client.Delete(ctx, "/", clientv3.WithPrefix()))
	must(client.Compact(ctx, deleted.Header.Revision, clientv3.WithCompactPhysical()))
	for _, url := range urls() {
		must(client.Defragment(ctx, url))
	}
}
