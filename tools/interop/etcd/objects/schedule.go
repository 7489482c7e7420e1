package main

import (
	"math/rand"
	"slices"
	"sync"
	"time"
)

// A schedule begins calls, and keeps their latencies.
type schedule struct {
	start     time.Time
	length    time.Duration
	calls     sync.WaitGroup
	mutex     sync.Mutex
	latencies []time.Duration
}

func (s *schedule) measure(due time.Time, call func()) {
	call()
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.latencies = append(s.latencies, time.Since(due))
}

// atRate spreads calls as independent callers would, whether or not the earlier ones have ended. A latency
// counts from the time at which the call was due, so a member that stands still is charged for every call.
func (s *schedule) atRate(perSecond float64, random *rand.Rand, call func()) {
	offsets := make([]time.Duration, int(perSecond*s.length.Seconds()))
	for i := range offsets {
		offsets[i] = time.Duration(random.Int63n(int64(s.length)))
	}
	slices.Sort(offsets)
	s.calls.Go(func() {
		for _, offset := range offsets {
			due := s.start.Add(offset)
			time.Sleep(time.Until(due))
			s.calls.Go(func() { s.measure(due, call) })
		}
	})
}

// eachMinute runs work whose own duration is not measured, at this second of each minute.
func (s *schedule) eachMinute(second time.Duration, work func()) {
	s.calls.Go(func() {
		for offset := second * time.Second; offset < s.length; offset += time.Minute {
			time.Sleep(time.Until(s.start.Add(offset)))
			work()
		}
	})
}

// figures has the latencies, which are 0 without calls, and the failures since the last figures.
func (s *schedule) figures() map[string]float64 {
	slices.Sort(s.latencies)
	ms := func(share float64) float64 {
		if len(s.latencies) == 0 {
			return 0
		}
		return s.latencies[int(share*float64(len(s.latencies)))].Seconds() * 1000
	}
	return map[string]float64{
		"medianMs": ms(0.5), "p99Ms": ms(0.99), "failedCalls": float64(failures.Swap(0)),
	}
}
