// Objects runs one load on a store of objects in namespaces, as Kubernetes keeps them, through
// etcd's own client. It checks the answers, and prints the seconds that the load took.
// `npm run bench -- figures` runs it.
//
//	objects -endpoints URLS [-count N] [-size BYTES] [-rate N] [-cacert F -cert F -key F] LOAD
package main

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	root       = "/registry/pods/"
	namespaces = 200
	// Callers at a time. They share one connection to each member, as in an API server.
	callers = 64
)

var (
	endpoints = flag.String("endpoints", "", "URLs of the members, with commas")
	count     = flag.Int("count", 100_000, "objects in the store")
	size      = flag.Int("size", 4096, "bytes of an object")
	rate      = flag.Float64("rate", 8, "calls a second of the step \"traffic\"")
	cacert    = flag.String("cacert", "", "the members' authority")
	cert      = flag.String("cert", "", "the client's certificate")
	key       = flag.String("key", "", "the client's key")

	ctx    = context.Background()
	secure *tls.Config
	client *clientv3.Client
	noise  string
)

func main() {
	flag.Parse()
	load := loads[flag.Arg(0)]
	if load == nil {
		log.Fatalf("there is no load %q", flag.Arg(0))
	}
	if *cacert != "" {
		secure = must(transport.TLSInfo{TrustedCAFile: *cacert, CertFile: *cert, KeyFile: *key}.ClientConfig())
	}
	bytes := make([]byte, 2<<20)
	rand.New(rand.NewSource(1)).Read(bytes)
	noise = string(bytes)
	client = connect(urls())
	revision()
	start := time.Now()
	load()
	fmt.Println(time.Since(start).Seconds())
}

func urls() []string { return strings.Split(*endpoints, ",") }

func connect(urls []string) *clientv3.Client {
	return must(clientv3.New(clientv3.Config{Endpoints: urls, TLS: secure, Logger: zap.NewNop()}))
}

func revision() int64 { return must(client.Get(ctx, "absent")).Header.Revision }

func namespace(i int) string { return fmt.Sprintf("%sns-%03d/", root, i%namespaces) }

// Neighbours in time belong to different namespaces.
func object(i int) string { return fmt.Sprintf("%spod-%08d", namespace(i), i) }

// scattered maps 0, 1, 2, ... to objects in an order that looks random.
func scattered(i int) int { return i * 1_000_003 % *count }

func value(i, length int) string { return noise[i%65536:][:length] }

// each calls work for all numbers below total, with so many callers at a time.
func each(total, callers int, work func(i int)) {
	var next atomic.Int64
	var group sync.WaitGroup
	for range callers {
		group.Go(func() {
			for i := int(next.Add(1)) - 1; i < total; i = int(next.Add(1)) - 1 {
				work(i)
			}
		})
	}
	group.Wait()
}

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func expect(what string, got, want int) {
	if got != want {
		log.Fatalf("%s: %d instead of %d", what, got, want)
	}
}
