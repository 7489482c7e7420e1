// These tests are quord's own, and pass on etcd too. They stand for the excluded TestWatchFragment*,
// and leave open how many revisions a response holds.

package watch

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/framework/integration"
)

const (
	largePrefix = "large/"
	largeCount  = 10
	// A message of this size has room for one large value, but not for two.
	narrowLimit = 1536 * 1024
	noLimit     = 0
)

func TestQuordLargeRevisionArrivesWhole(t *testing.T) {
	withAndWithoutFragments(t, func(t *testing.T, client *clientv3.Client, options []clientv3.OpOption) {
		options = append(options, clientv3.WithPrevKV())
		current := client.Watch(t.Context(), largePrefix, options...)
		revision := deleteLargeValues(t, client)
		late := client.Watch(t.Context(), largePrefix, append(options, clientv3.WithRev(revision))...)

		for _, watch := range []clientv3.WatchChan{current, late} {
			response := <-watch
			require.NoError(t, response.Err())
			require.Equal(t, revision, response.Header.Revision)
			require.Equal(t, largeCount, len(response.Events))
			for i, event := range response.Events {
				require.True(t, string(event.PrevKv.Value) == largeValue(i), "value %d", i)
			}
		}
	})
}

// This shows that the test above needs its fragments, and that nothing else splits a revision.
func TestQuordLargeRevisionExceedsLimitWithoutFragments(t *testing.T) {
	client := startWithLargeValues(t, narrowLimit)
	from := clientv3.WithRev(deleteLargeValues(t, client))
	response := <-client.Watch(t.Context(), largePrefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), from)
	require.ErrorContains(t, response.Err(), "received message larger than max")
}

func TestQuordLargeHistoryArrivesInOrder(t *testing.T) {
	withAndWithoutFragments(t, func(t *testing.T, client *clientv3.Client, options []clientv3.OpOption) {
		watch := client.Watch(t.Context(), largePrefix, append(options, clientv3.WithRev(1))...)
		for received := 0; received < largeCount; {
			response := <-watch
			require.NoError(t, response.Err())
			require.NotEmpty(t, response.Events)
			for _, event := range response.Events {
				require.True(t, string(event.Kv.Value) == largeValue(received), "value %d", received)
				received++
			}
			// Some clients resume after the header's revision, so it must not be ahead of the events.
			last := response.Events[len(response.Events)-1]
			require.Equal(t, last.Kv.ModRevision, response.Header.Revision)
		}
	})
}

func withAndWithoutFragments(t *testing.T, check func(*testing.T, *clientv3.Client, []clientv3.OpOption)) {
	t.Run("fragments", func(t *testing.T) {
		check(t, startWithLargeValues(t, narrowLimit), []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithFragment()})
	})
	t.Run("no limit", func(t *testing.T) {
		check(t, startWithLargeValues(t, noLimit), []clientv3.OpOption{clientv3.WithPrefix()})
	})
}

// startWithLargeValues returns a client that accepts messages of up to receiveLimit bytes.
func startWithLargeValues(t *testing.T, receiveLimit int) *clientv3.Client {
	integration.BeforeTest(t)
	cluster := integration.NewCluster(t, &integration.ClusterConfig{Size: 1, ClientMaxCallRecvMsgSize: receiveLimit})
	t.Cleanup(func() { cluster.Terminate(t) })
	for i := range largeCount {
		_, err := cluster.Client(0).Put(t.Context(), fmt.Sprint(largePrefix, i), largeValue(i))
		require.NoError(t, err)
	}
	return cluster.Client(0)
}

func deleteLargeValues(t *testing.T, client *clientv3.Client) (revision int64) {
	response, err := client.Delete(t.Context(), largePrefix, clientv3.WithPrefix())
	require.NoError(t, err)
	return response.Header.Revision
}

func largeValue(i int) string {
	return strings.Repeat(fmt.Sprint(i), 1024*1024)
}
