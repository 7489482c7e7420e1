// Bursts makes many calls of one kind at the same time, through etcd's own client or Go's HTTP
// client. It prints as JSON how many have failed, and why. `npm run suite -- bounds` runs it.
//
//	bursts -endpoint URL [-calls N] [-connections N] [-size BYTES] [-cacert F] [-auth] LOAD
package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"flag"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// Calls that have not ended by then count as failed, so a deadlock ends the run.
const patience = 4 * time.Minute

var (
	endpoint    = flag.String("endpoint", "", "the URL of a member or a proxy")
	calls       = flag.Int("calls", 1, "calls at the same time")
	connections = flag.Int("connections", 1, "connections that the calls share")
	size        = flag.Int("size", 8, "bytes of a value")
	ttl         = flag.Int64("ttl", 600, "seconds of the lease that is renewed beside the burst")
	cacert      = flag.String("cacert", "", "the server's authority")
	auth        = flag.Bool("auth", false, "turn authentication on, and call as root")

	ctx    context.Context
	secure *tls.Config
	value  string

	mutex  sync.Mutex
	result = struct {
		Seconds        float64        `json:"seconds"`
		RenewalSeconds float64        `json:"renewalSeconds"`
		Errors         map[string]int `json:"errors"`
	}{Errors: map[string]int{}}
)

func main() {
	flag.Parse()
	prepare := loads[flag.Arg(0)]
	if prepare == nil {
		log.Fatalf("there is no load %q", flag.Arg(0))
	}
	var cancel context.CancelFunc
	ctx, cancel = context.WithTimeout(context.Background(), patience)
	defer cancel()
	value = strings.Repeat("v", *size)
	clients := connect()
	call := prepare(clients[0])
	stopRenewals := renewBeside(clients[0])
	begun := time.Now()
	var group sync.WaitGroup
	for i := range *calls {
		group.Go(func() { count(call(clients[i%len(clients)], i)) })
	}
	group.Wait()
	result.Seconds = time.Since(begun).Seconds()
	stopRenewals()
	must(0, json.NewEncoder(os.Stdout).Encode(result))
}

func connect() []*clientv3.Client {
	if *cacert != "" {
		secure = must(transport.TLSInfo{TrustedCAFile: *cacert}.ClientConfig())
	}
	config := clientv3.Config{Endpoints: []string{*endpoint}, TLS: secure, Logger: zap.NewNop()}
	if *auth {
		admin := must(clientv3.New(config))
		must(admin.UserAdd(ctx, "root", "root"))
		must(admin.UserGrantRole(ctx, "root", "root"))
		must(admin.AuthEnable(ctx))
		config.Username, config.Password = "root", "root"
	}
	clients := make([]*clientv3.Client, *connections)
	for i := range clients {
		clients[i] = must(clientv3.New(config))
	}
	return clients
}

// renewBeside renews a lease until the returned function is called. Its stream is never opened
// again, so a connection that the server closes shows as an error.
func renewBeside(client *clientv3.Client) (stop func()) {
	request := &pb.LeaseKeepAliveRequest{ID: int64(must(client.Grant(ctx, *ttl)).ID)}
	stream := must(pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(ctx))
	stopped, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		var err error
		for isLast := false; !isLast && err == nil; {
			select {
			case <-stopped:
				isLast = true
			case <-time.After(100 * time.Millisecond):
			}
			begun := time.Now()
			// If Send fails, Recv returns the reason.
			_ = stream.Send(request)
			_, err = stream.Recv()
			result.RenewalSeconds = max(result.RenewalSeconds, time.Since(begun).Seconds())
		}
		ended <- err
	}()
	return func() {
		close(stopped)
		count(<-ended)
	}
}

func count(err error) {
	if err != nil {
		mutex.Lock()
		defer mutex.Unlock()
		result.Errors[err.Error()]++
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
