// An etcd server, and loads for it with etcd's own client and its package concurrency. Commands:
//
//   - "serve" and the flags of etcd;
//   - "put|get ENDPOINTS CLIENTS SECONDS KEYS VALUE_BYTES" prints a Load as JSON;
//   - "fresh" and the same arguments and PUTS does that for clients that each connect, put PUTS keys, and close;
//   - "time ENDPOINTS put|connect|lock CALLS" prints the time of each call;
//   - "fill ENDPOINTS KEYS VALUE_BYTES" writes each key once.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdmain"

	"bench/load"
)

func connect(endpoints string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(endpoints, ","), DialTimeout: 10 * time.Second})
	load.Must(err)
	return client
}

// Flotilla's client sends each request to the leader. This one does too, which saves etcd a hop.
func connectToLeader(endpoints string) *clientv3.Client {
	for begun := time.Now(); time.Since(begun) < time.Minute; time.Sleep(100 * time.Millisecond) {
		for _, endpoint := range strings.Split(endpoints, ",") {
			client := connect(endpoint)
			limit, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			status, err := client.Status(limit, endpoint)
			cancel()
			if err == nil && status.Leader == status.Header.MemberId {
				return client
			}
			client.Close()
		}
	}
	panic("etcd has no leader")
}

func requests(operation string, endpoints string, clients int, length time.Duration, keys int, valueBytes int) {
	client := connectToLeader(endpoints)
	value := strings.Repeat("v", valueBytes)
	fmt.Println(load.Run(clients, length, func(number int) (err error) {
		key := fmt.Sprintf("key-%d", number*7919%keys)
		if operation == "put" {
			_, err = client.Put(context.Background(), key, value)
		} else {
			_, err = client.Get(context.Background(), key)
		}
		return err
	}))
}

func fill(endpoints string, keys int, valueBytes int) {
	const batch = 100
	client := connectToLeader(endpoints)
	value := strings.Repeat("v", valueBytes)
	for first := 0; first < keys; first += batch {
		var puts []clientv3.Op
		for key := first; key < min(first+batch, keys); key++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("key-%d", key), value))
		}
		_, err := client.Txn(context.Background()).Then(puts...).Commit()
		load.Must(err)
	}
}

func main() {
	args := os.Args[1:]
	switch args[0] {
	case "serve":
		etcdmain.Main(append([]string{"etcd"}, args[1:]...))
	case "put", "get":
		requests(args[0], args[1], load.Number(args[2]), load.Duration(args[3]), load.Number(args[4]), load.Number(args[5]))
	case "fresh":
		freshClients(args[1], load.Number(args[2]), load.Duration(args[3]), load.Number(args[4]), load.Number(args[5]), load.Number(args[6]))
	case "time":
		timeCalls(args[1], args[2], load.Number(args[3]))
	case "fill":
		fill(args[1], load.Number(args[2]), load.Number(args[3]))
	}
}
