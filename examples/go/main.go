// A service that follows its settings, registers itself, and finds its other instances.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Without a deadline, a call waits for as long as the cluster is unreachable.
const timeout = 10 * time.Second

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	client, err := connect()
	if err != nil {
		return err
	}
	defer client.Close()
	settings, err := Follow(ctx, client, "greeter/")
	if err != nil {
		return err
	}
	instances, err := Follow(ctx, client, "services/greeter/")
	if err != nil {
		return err
	}

	mux := http.NewServeMux()
	mux.HandleFunc("GET /", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(map[string]any{
			"greeting":  setting(settings.Keys(), "greeting"),
			"instances": addresses(instances.Keys()),
		})
	})
	host := cmp.Or(os.Getenv("GREETER_HOST"), "127.0.0.1")
	listener, err := net.Listen("tcp", net.JoinHostPort(host, cmp.Or(os.Getenv("GREETER_PORT"), "8080")))
	if err != nil {
		return err
	}
	address, err := Address(listener, host, client.Endpoints()[0])
	if err != nil {
		return err
	}
	server := &http.Server{Handler: mux, ReadHeaderTimeout: timeout}
	go func() {
		log.Print(server.Serve(listener))
		stop()
	}()

	StayRegistered(ctx, client, "services/greeter", address)

	shutdown, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return server.Shutdown(shutdown)
}

func connect() (*clientv3.Client, error) {
	// Only https:// endpoints use this.
	tlsConfig, err := transport.TLSInfo{
		TrustedCAFile: os.Getenv("STORE_CA"),
		CertFile:      os.Getenv("STORE_CERT"),
		KeyFile:       os.Getenv("STORE_KEY"),
	}.ClientConfig()
	if err != nil {
		return nil, err
	}
	return clientv3.New(clientv3.Config{
		Endpoints:   strings.Split(cmp.Or(os.Getenv("STORE_ENDPOINTS"), "http://127.0.0.1:2379"), ","),
		TLS:         tlsConfig,
		Username:    os.Getenv("STORE_USER"),
		Password:    os.Getenv("STORE_PASSWORD"),
		DialTimeout: timeout,
		// Without pings, a watch would stay on a member that hangs.
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 5 * time.Second,
	})
}

// setting prefers the value in this instance's layer to the default one.
func setting(keys map[string]string, name string) string {
	if value, ok := keys["greeter/"+os.Getenv("GREETER_LAYER")+"/"+name]; ok {
		return value
	}
	return keys["greeter/default/"+name]
}

// addresses skips invalid records, so that one of them cannot hide all instances.
func addresses(records map[string]string) []string {
	found := []string{}
	for _, text := range records {
		var record struct{ Addr string }
		if json.Unmarshal([]byte(text), &record) == nil && record.Addr != "" {
			found = append(found, record.Addr)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// retry repeats a task, with a pause after each failure, until ctx ends.
func retry(ctx context.Context, name string, task func() error) {
	for ctx.Err() == nil {
		if err := task(); ctx.Err() == nil {
			log.Printf("%s: %v; retrying", name, err)
			time.Sleep(time.Second)
		}
	}
}
