package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"bench/load"
)

const warmUpCalls = 2

func put(client *clientv3.Client, key string, value string) {
	_, err := client.Put(context.Background(), key, value)
	load.Must(err)
}

// Each request is the life of a client: it connects to the leader, puts different keys, and closes.
func freshClients(endpoints string, clients int, length time.Duration, keys int, valueBytes int, puts int) {
	leader := connectToLeader(endpoints).Endpoints()[0]
	value := strings.Repeat("v", valueBytes)
	fmt.Println(load.Run(clients, length, func(number int) error {
		client := connect(leader)
		for at := range puts {
			put(client, fmt.Sprintf("key-%d", (number*puts+at)*7919%keys), value)
		}
		return client.Close()
	}))
}

// Prints the times of the calls at the leader as JSON, in ms. The lease of the locks is granted beforehand.
func timeCalls(endpoints string, call string, calls int) {
	client := connectToLeader(endpoints)
	session, err := concurrency.NewSession(client)
	load.Must(err)
	var times []float64
	for number := range warmUpCalls + calls {
		key := fmt.Sprintf("%s/%d", call, number)
		begun := time.Now()
		switch call {
		case "put":
			put(client, key, "x")
		case "connect":
			fresh := connect(client.Endpoints()[0])
			defer fresh.Close()
			put(fresh, key, "x")
		case "lock":
			mutex := concurrency.NewMutex(session, key)
			load.Must(mutex.Lock(context.Background()))
			load.Must(mutex.Unlock(context.Background()))
		}
		times = append(times, time.Since(begun).Seconds()*1000)
	}
	load.Must(json.NewEncoder(os.Stdout).Encode(times[warmUpCalls:]))
}
