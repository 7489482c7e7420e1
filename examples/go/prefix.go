package main

import (
	"context"
	"errors"
	"maps"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// PrefixCopy holds the keys under a prefix. During an outage it keeps their last state.
type PrefixCopy struct {
	client *clientv3.Client
	prefix string
	keys   atomic.Pointer[map[string]string]
}

// Follow reads a prefix, and keeps the copy current until ctx ends. It fails if that read does.
func Follow(ctx context.Context, client *clientv3.Client, prefix string) (*PrefixCopy, error) {
	c := &PrefixCopy{client: client, prefix: prefix}
	if _, err := c.read(ctx); err != nil {
		return nil, err
	}
	go retry(ctx, "watch of "+prefix, func() error { return c.readAndWatch(ctx) })
	return c, nil
}

// Keys returns the keys and values of one revision. Callers must not change the map.
func (c *PrefixCopy) Keys() map[string]string {
	return *c.keys.Load()
}

func (c *PrefixCopy) read(ctx context.Context) (revision int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response, err := c.client.Get(ctx, c.prefix, clientv3.WithPrefix())
	if err != nil {
		return 0, err
	}
	keys := map[string]string{}
	for _, kv := range response.Kvs {
		keys[string(kv.Key)] = string(kv.Value)
	}
	c.keys.Store(&keys)
	return response.Header.Revision, nil
}

// readAndWatch returns when the client cannot resume the watch by itself, as after a compaction.
func (c *PrefixCopy) readAndWatch(ctx context.Context) error {
	revision, err := c.read(ctx)
	if err != nil {
		return err
	}
	// client.Watch would reuse an open stream, whose token may have expired.
	watcher := clientv3.NewWatcher(c.client)
	defer watcher.Close()
	// WithRequireLeader ends the watch on a member that is cut off from the others.
	responses := watcher.Watch(clientv3.WithRequireLeader(ctx), c.prefix,
		clientv3.WithPrefix(), clientv3.WithRev(revision+1))
	for response := range responses {
		if err := response.Err(); err != nil {
			return err
		}
		c.apply(response.Events)
	}
	return errors.New("the watch was closed")
}

// apply replaces the whole map, so that no reader sees half of a transaction.
func (c *PrefixCopy) apply(events []*clientv3.Event) {
	keys := maps.Clone(c.Keys())
	for _, event := range events {
		if event.Type == clientv3.EventTypeDelete {
			delete(keys, string(event.Kv.Key))
		} else {
			keys[string(event.Kv.Key)] = string(event.Kv.Value)
		}
	}
	c.keys.Store(&keys)
}
