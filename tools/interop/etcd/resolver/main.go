// A gRPC program in Go that uses the directory of services through etcd's own packages.
//
//	resolver serve ENDPOINT                 answers on a free port, and prints its address
//	resolver serve ENDPOINT services/NAME   also registers with etcd's endpoints manager
//	resolver call  ENDPOINT services/NAME   for each number on its input, makes so many calls, and
//	                                        prints as JSON how many each address has answered
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
	"go.etcd.io/etcd/client/v3/naming/resolver"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
)

func main() {
	config := clientv3.Config{Endpoints: []string{os.Args[2]}, Logger: zap.NewNop()}
	client := must(clientv3.New(config))
	if os.Args[1] == "call" {
		call(client, os.Args[3])
	} else {
		serve(client, os.Args[3:])
	}
}

func serve(client *clientv3.Client, targets []string) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	address := listener.Addr().String()
	for _, target := range targets {
		lease := must(concurrency.NewSession(client)).Lease()
		endpoint := endpoints.Endpoint{Addr: address, Metadata: map[string]any{"weight": 3}}
		key := fmt.Sprintf("%s/%x", target, lease)
		manager := must(endpoints.NewManager(client, target))
		must(0, manager.AddEndpoint(context.Background(), key, endpoint, clientv3.WithLease(lease)))
	}
	server := grpc.NewServer()
	healthpb.RegisterHealthServer(server, health.NewServer())
	fmt.Println(address)
	log.Fatal(server.Serve(listener))
}

func call(client *clientv3.Client, target string) {
	connection := must(grpc.NewClient("etcd:///"+target,
		grpc.WithResolvers(must(resolver.NewBuilder(client))),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(`{"loadBalancingPolicy":"round_robin"}`)))
	service := healthpb.NewHealthClient(connection)
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		counts := map[string]int{}
		for range must(strconv.Atoi(input.Text())) {
			counts[answerer(service)]++
		}
		fmt.Println(string(must(json.Marshal(counts))))
	}
}

// The address that has answered one call, or "failed".
func answerer(service healthpb.HealthClient) string {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	var from peer.Peer
	if _, err := service.Check(ctx, &healthpb.HealthCheckRequest{}, grpc.Peer(&from)); err != nil {
		return "failed"
	}
	return from.Addr.String()
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
