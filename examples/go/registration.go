package main

import (
	"context"
	"errors"
	"log"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
)

const ttlSeconds = 10

// StayRegistered keeps an address in the registry until ctx ends, and then removes it.
func StayRegistered(ctx context.Context, client *clientv3.Client, service, address string) {
	var lease clientv3.LeaseID
	retry(ctx, "registration", func() (err error) {
		if lease, err = register(ctx, client, service, address); err != nil {
			return err
		}
		renewals, err := client.KeepAlive(ctx, lease)
		if err != nil {
			return err
		}
		for range renewals {
			// The channel closes if the lease is gone, or was not renewed within its TTL.
		}
		return errors.New("the lease was lost")
	})

	shutdown, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if _, err := client.Revoke(shutdown, lease); err != nil {
		log.Printf("the registration is left to expire: %v", err)
	}
}

func register(ctx context.Context, client *clientv3.Client, service, address string) (clientv3.LeaseID, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	manager, err := endpoints.NewManager(client, service)
	if err != nil {
		return clientv3.NoLease, err
	}
	lease, err := client.Grant(ctx, ttlSeconds)
	if err != nil {
		return clientv3.NoLease, err
	}
	record := endpoints.Endpoint{Addr: address}
	return lease.ID, manager.AddEndpoint(ctx, service+"/"+address, record, clientv3.WithLease(lease.ID))
}
