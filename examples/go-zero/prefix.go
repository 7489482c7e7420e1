package main

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/zeromicro/go-zero/core/discov"
)

// go-zero reports a changed value as a deletion and an addition. Readers get the keys only after
// this long without a report, so that they do not see the key missing in between.
const settleTime = 50 * time.Millisecond

// PrefixCopy is a discov.Container with the keys under a prefix. go-zero's own containers, also
// that of its configcenter, lose a key whose value has changed during an outage.
type PrefixCopy struct {
	mu        sync.Mutex
	reported  map[string]string
	replaced  map[string]string // old values whose deletion go-zero has yet to report
	settled   map[string]string
	timer     *time.Timer
	listeners []func()
}

// Follow waits until it has read the keys under name + "/", and then keeps the copy current.
func Follow(endpoints []string, name string) (*PrefixCopy, error) {
	c := &PrefixCopy{reported: map[string]string{}, replaced: map[string]string{}}
	c.timer = time.AfterFunc(settleTime, c.settle)
	if _, err := discov.NewSubscriber(endpoints, name, discov.WithContainer(c)); err != nil {
		return nil, err
	}
	c.settle()
	return c, nil
}

// Keys returns the keys and their values. Callers must not change the map.
func (c *PrefixCopy) Keys() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.settled
}

func (c *PrefixCopy) GetValues() []string {
	return slices.Collect(maps.Values(c.Keys()))
}

func (c *PrefixCopy) AddListener(listener func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listeners = append(c.listeners, listener)
}

func (c *PrefixCopy) OnAdd(kv discov.KV) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// After an outage, go-zero adds the new value before it deletes the old one.
	if old, ok := c.reported[kv.Key]; ok {
		c.replaced[kv.Key] = old
	}
	c.reported[kv.Key] = kv.Val
	c.timer.Reset(settleTime)
}

func (c *PrefixCopy) OnDelete(kv discov.KV) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old, ok := c.replaced[kv.Key]; !ok || old != kv.Val {
		delete(c.reported, kv.Key)
	}
	delete(c.replaced, kv.Key)
	c.timer.Reset(settleTime)
}

func (c *PrefixCopy) settle() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settled = maps.Clone(c.reported)
	for _, listener := range c.listeners {
		go listener()
	}
}
