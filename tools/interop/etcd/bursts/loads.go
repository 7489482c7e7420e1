package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// A call is made once for each number, and all at the same time.
type call func(client *clientv3.Client, number int) error

// Each load prepares the store, and returns its call.
var loads = map[string]func(*clientv3.Client) call{
	"puts": puts, "txns": txns, "json": jsonPuts, "gets": gets, "cancels": cancels,
	"watches": watches, "replays": replays, "leases": leases, "locks": locks, "logins": logins,
}

func key(number int) string { return fmt.Sprint("key/", number) }

func failure[T any](_ T, err error) error { return err }

func puts(*clientv3.Client) call {
	return func(client *clientv3.Client, number int) error {
		return failure(client.Put(ctx, key(number), value))
	}
}

// txns creates keys as Kubernetes does.
func txns(*clientv3.Client) call {
	return func(client *clientv3.Client, number int) error {
		isNew := clientv3.Compare(clientv3.ModRevision(key(number)), "=", 0)
		put, get := clientv3.OpPut(key(number), value), clientv3.OpGet(key(number))
		return failure(client.Txn(ctx).If(isNew).Then(put).Else(get).Commit())
	}
}

// jsonPuts uses HTTP/2 with TLS. Without TLS, each call has a connection of HTTP/1.1.
func jsonPuts(*clientv3.Client) call {
	body := must(json.Marshal(map[string][]byte{"key": []byte("key"), "value": []byte(value)}))
	clients := make([]http.Client, *connections)
	for i := range clients {
		clients[i].Timeout = patience
		clients[i].Transport = &http.Transport{TLSClientConfig: secure.Clone(), ForceAttemptHTTP2: true}
		must(io.ReadAll(must(clients[i].Get(*endpoint + "/version")).Body))
	}
	return func(_ *clientv3.Client, number int) error {
		answer, err := clients[number%len(clients)].Post(*endpoint+"/v3/kv/put", "", bytes.NewReader(body))
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			return errors.New(answer.Status)
		}
		return nil
	}
}

func gets(first *clientv3.Client) call {
	must(first.Put(ctx, "key", value))
	return func(client *clientv3.Client, _ int) error {
		// The generated client repeats no call, so each refusal shows.
		kv, request := pb.NewKVClient(client.ActiveConnection()), &pb.RangeRequest{Key: []byte("key")}
		answer, err := kv.Range(ctx, request, grpc.WaitForReady(true))
		if err == nil && string(answer.Kvs[0].Value) != value {
			return errors.New("wrong value")
		}
		return err
	}
}

// cancels gives up each read without its answer, as callers with a short deadline do.
func cancels(*clientv3.Client) call {
	return func(client *clientv3.Client, _ int) error {
		own, cancel := context.WithCancel(ctx)
		defer cancel()
		stream, err := client.ActiveConnection().NewStream(own, &grpc.StreamDesc{}, "/etcdserverpb.KV/Range")
		if err != nil {
			return err
		}
		return stream.SendMsg(&pb.RangeRequest{Key: []byte("key")})
	}
}

// watches gives each watch a stream, and sends one event to all of them.
func watches(first *clientv3.Client) call {
	var created sync.WaitGroup
	created.Add(*calls)
	go func() {
		created.Wait()
		must(first.Put(ctx, "key", value))
	}()
	return func(client *clientv3.Client, number int) error {
		own := metadata.AppendToOutgoingContext(ctx, "stream", key(number))
		answers := client.Watch(own, "key", clientv3.WithCreatedNotify())
		<-answers
		created.Done()
		if answer := <-answers; len(answer.Events) != 1 {
			return fmt.Errorf("no event: %v", answer.Err())
		}
		return nil
	}
}

// replays watches, on one stream, a past revision that has deleted 20 values.
func replays(first *clientv3.Client) call {
	for number := range 20 {
		must(first.Put(ctx, key(number), value))
	}
	from := clientv3.WithRev(must(first.Delete(ctx, "key/", clientv3.WithPrefix())).Header.Revision)
	return func(client *clientv3.Client, _ int) error {
		answer := <-client.Watch(ctx, "key/", from, clientv3.WithPrefix(), clientv3.WithPrevKV())
		if len(answer.Events) != 20 {
			return fmt.Errorf("%d events: %v", len(answer.Events), answer.Err())
		}
		return nil
	}
}

func leases(*clientv3.Client) call {
	return func(client *clientv3.Client, _ int) error {
		lease, err := client.Grant(ctx, int64(patience/time.Second))
		if err != nil {
			return err
		}
		return failure(client.KeepAliveOnce(ctx, lease.ID))
	}
}

// locks uses the server's lock service, with ten callers for each lock.
func locks(*clientv3.Client) call {
	return func(client *clientv3.Client, number int) error {
		service := v3lockpb.NewLockClient(client.ActiveConnection())
		lock, err := service.Lock(ctx, &v3lockpb.LockRequest{Name: []byte(key(number / 10))})
		if err != nil {
			return err
		}
		return failure(service.Unlock(ctx, &v3lockpb.UnlockRequest{Key: lock.Key}))
	}
}

func logins(*clientv3.Client) call {
	return func(client *clientv3.Client, _ int) error {
		return failure(client.Authenticate(ctx, "root", "root"))
	}
}
