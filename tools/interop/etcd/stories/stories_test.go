// Package stories plays the stories of test/compatibility/story with etcd's own raft library, so that the
// answers written in them are the library's. `npm run suite -- stories` runs this test.
package stories

import (
	"flag"
	"fmt"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"unsafe"

	"github.com/cockroachdb/datadriven"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/confchange"
	"go.etcd.io/raft/v3/quorum"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/rafttest"
	"go.etcd.io/raft/v3/tracker"
)

var folder = flag.String("stories", "", "folder of the stories")

// A player answers the commands of one story.
type player func(t *testing.T, command *datadriven.TestData) string

func TestRaft(t *testing.T)    { playAll(t, "raft", newGroup) }
func TestChanges(t *testing.T) { playAll(t, "changes", newConfiguration) }
func TestQuorum(t *testing.T)  { playAll(t, "quorum", func() player { return askQuorum }) }

func playAll(t *testing.T, kind string, newPlayer func() player) {
	paths, err := filepath.Glob(filepath.Join(*folder, kind, "*.txt"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no stories of %s in %q: %v", kind, *folder, err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) { datadriven.RunTest(t, path, newPlayer()) })
	}
}

// The library's own environment knows most commands; the stories add two.
func newGroup() player {
	env := rafttest.NewInteractionEnv(&rafttest.InteractionOpts{
		SetRandomizedElectionTimeout: setElectionTimeout,
	})
	return func(t *testing.T, command *datadriven.TestData) string {
		switch command.Cmd {
		case "read-index":
			node := member(t, env, command)
			return logged(env, func() { node.ReadIndex([]byte(command.CmdArgs[1].Key)) })
		case "restart":
			node := member(t, env, command)
			return logged(env, func() { restart(t, node) })
		}
		return env.Handle(t, *command)
	}
}

func member(t *testing.T, env *rafttest.InteractionEnv, command *datadriven.TestData) *rafttest.Node {
	id, err := strconv.Atoi(command.CmdArgs[0].Key)
	if err != nil {
		t.Fatal(err)
	}
	return &env.Nodes[id-1]
}

// What the library logs while it acts.
func logged(env *rafttest.InteractionEnv, act func()) string {
	env.Output.Reset()
	act()
	if env.Output.Len() == 0 {
		return "ok"
	}
	return env.Output.String()
}

// The member forgets all that is not in its storage.
func restart(t *testing.T, node *rafttest.Node) {
	last := node.History[len(node.History)-1]
	node.Config.Applied = last.GetMetadata().GetIndex()
	node.AppendWork, node.ApplyWork = nil, nil
	fresh, err := raft.NewRawNode(node.Config)
	if err != nil {
		t.Fatal(err)
	}
	node.RawNode = fresh
}

// The library draws this timeout by chance and lets only its own tests set it.
func setElectionTimeout(node *raft.RawNode, ticks int) {
	core := reflect.ValueOf(node).Elem().FieldByName("raft").Elem()
	field := core.FieldByName("randomizedElectionTimeout")
	*(*int)(unsafe.Pointer(field.UnsafeAddr())) = ticks
}

// Changes one configuration by the commands simple, enter-joint and leave-joint.
func newConfiguration() player {
	changer := confchange.Changer{Tracker: tracker.MakeProgressTracker(10, 0)}
	return func(t *testing.T, command *datadriven.TestData) string {
		defer func() { changer.LastIndex++ }()
		changes := changesIn(t, command.Input)
		config, progress, err := changer.Tracker.Config, changer.Tracker.Progress, error(nil)
		switch command.Cmd {
		case "simple":
			config, progress, err = changer.Simple(changes...)
		case "enter-joint":
			config, progress, err = changer.EnterJoint(command.HasArg("autoleave"), changes...)
		case "leave-joint":
			config, progress, err = changer.LeaveJoint()
		default:
			t.Fatalf("unknown command %s", command.Cmd)
		}
		if err != nil {
			return err.Error()
		}
		changer.Tracker.Config, changer.Tracker.Progress = config, progress
		return fmt.Sprintf("%s\n%s", config, progress)
	}
}

func changesIn(t *testing.T, input string) []*raftpb.ConfChangeSingle {
	changes, err := raftpb.ConfChangesFromString(input)
	if err != nil {
		t.Fatal(err)
	}
	return changes
}

// The latest index that each voter has.
type acked map[uint64]quorum.Index

func (known acked) AckedIndex(id uint64) (quorum.Index, bool) {
	index, ok := known[id]
	return index, ok
}

// Answers what voters of one or two majorities have decided.
func askQuorum(t *testing.T, command *datadriven.TestData) string {
	var majorities quorum.JointConfig
	var order []string
	for i, key := range []string{"cfg", "cfgj"} {
		majorities[i] = quorum.MajorityConfig{}
		for _, id := range valuesOf(command, key) {
			majorities[i][number(t, id)] = struct{}{}
			order = append(order, id)
		}
	}
	if command.Cmd == "vote" {
		votes := map[uint64]bool{}
		eachKnown(t, order, valuesOf(command, "votes"), func(id uint64, vote string) {
			votes[id] = vote == "y"
		})
		return majorities.VoteResult(votes).String()
	}
	indices := acked{}
	eachKnown(t, order, valuesOf(command, "idx"), func(id uint64, index string) {
		indices[id] = quorum.Index(number(t, index))
	})
	return majorities.Describe(indices) + majorities.CommittedIndex(indices).String()
}

// Values stand in the order of the voters, each voter counted once; "_" is a voter not heard yet.
func eachKnown(t *testing.T, voters, values []string, tell func(id uint64, value string)) {
	seen := map[string]bool{}
	for _, voter := range voters {
		if seen[voter] {
			continue
		}
		seen[voter] = true
		if len(values) < len(seen) {
			t.Fatalf("%d values for the voters %s", len(values), strings.Join(voters, " "))
		}
		if value := values[len(seen)-1]; value != "_" {
			tell(number(t, voter), value)
		}
	}
}

func valuesOf(command *datadriven.TestData, key string) []string {
	for _, arg := range command.CmdArgs {
		if arg.Key == key {
			return arg.Vals
		}
	}
	return nil
}

func number(t *testing.T, text string) uint64 {
	value, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return value
}
