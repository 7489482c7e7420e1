package main

import (
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// "update" must follow "create", and "catch-up" must follow "update".
var loads = map[string]func(){
	"create":       create,
	"update":       update,
	"catch-up":     catchUp,
	"connect-grpc": connectGrpc,
	"steps":        steps,
}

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

func connectGrpc() {
	each(2000, 8, func(i int) {
		one := connect([]string{urls()[i%len(urls())]})
		defer one.Close()
		must(one.Get(ctx, "absent"))
	})
}
