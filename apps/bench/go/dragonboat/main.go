// Three hosts of dragonboat in one process, with TCP.
// Arguments: FOLDER ADDRESSES GROUPS CLIENTS SECONDS tan|shared.
// For each line of input, it proposes at the leaders and prints a Load as JSON.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/plugin/tan"
	sm "github.com/lni/dragonboat/v4/statemachine"

	"bench/load"
)

type machine struct{}

func (machine) Update(sm.Entry) (sm.Result, error)                                        { return sm.Result{}, nil }
func (machine) Lookup(any) (any, error)                                                   { return nil, nil }
func (machine) SaveSnapshot(io.Writer, sm.ISnapshotFileCollection, <-chan struct{}) error { return nil }
func (machine) RecoverFromSnapshot(io.Reader, []sm.SnapshotFile, <-chan struct{}) error   { return nil }
func (machine) Close() error                                                              { return nil }

// With "tan", each group has its own file and its own syncs. With "shared", one worker writes the entries of all groups
// to one Pebble database with one sync, which is how Flotilla uses its log.
func storage(log string) config.ExpertConfig {
	if log == "tan" {
		return config.ExpertConfig{LogDBFactory: tan.Factory}
	}
	expert := config.GetDefaultExpertConfig()
	expert.Engine.ExecShards = 1
	expert.LogDB.Shards = 1
	return expert
}

func start(folder string, id uint64, members map[uint64]string, groups int, log string) *dragonboat.NodeHost {
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: fmt.Sprintf("%s/%d", folder, id), RTTMillisecond: 100, RaftAddress: members[id],
		Expert: storage(log),
	})
	load.Must(err)
	for group := range groups {
		load.Must(host.StartReplica(members, false, func(uint64, uint64) sm.IStateMachine { return machine{} }, config.Config{
			ShardID: uint64(group + 1), ReplicaID: id, ElectionRTT: 10, HeartbeatRTT: 1, CheckQuorum: true, PreVote: true,
		}))
	}
	return host
}

func leaderOf(host *dragonboat.NodeHost, group uint64) uint64 {
	for begun := time.Now(); time.Since(begun) < time.Minute; time.Sleep(20 * time.Millisecond) {
		if leader, _, known, err := host.GetLeaderID(group); err == nil && known {
			return leader
		}
	}
	panic("a group has no leader")
}

func main() {
	args := os.Args[1:]
	groups := load.Number(args[2])
	members := map[uint64]string{}
	for at, address := range strings.Split(args[1], ",") {
		members[uint64(at+1)] = address
	}
	hosts := map[uint64]*dragonboat.NodeHost{}
	for id := range members {
		hosts[id] = start(args[0], id, members, groups, args[5])
	}
	command := make([]byte, 256)
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		leaders := make([]*dragonboat.NodeHost, groups)
		sessions := make([]*client.Session, groups)
		for at := range groups {
			leaders[at] = hosts[leaderOf(hosts[1], uint64(at+1))]
			sessions[at] = leaders[at].GetNoOPSession(uint64(at + 1))
		}
		limit, cancel := context.WithTimeout(context.Background(), load.Duration(args[4])+time.Minute)
		fmt.Println(load.Run(load.Number(args[3]), load.Duration(args[4]), func(number int) error {
			_, err := leaders[number%groups].SyncPropose(limit, sessions[number%groups], command)
			return err
		}))
		cancel()
	}
}
