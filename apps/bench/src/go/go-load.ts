/** A file for the programs around Go peers: `runLoad` of `figures/load.ts`, and the reading of arguments. */
export const GO_LOAD: string = String.raw`
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func number(word string) int {
	value, err := strconv.Atoi(word)
	must(err)
	return value
}

func duration(seconds string) time.Duration {
	value, err := time.ParseDuration(seconds + "s")
	must(err)
	return value
}

func runLoad(clients int, length time.Duration, request func(number int) error) string {
	var next atomic.Int64
	var all sync.WaitGroup
	latencies := make([][]float64, clients)
	begun := time.Now()
	for client := range clients {
		all.Add(1)
		go func() {
			defer all.Done()
			for now := time.Now(); now.Sub(begun) < length; {
				must(request(int(next.Add(1))))
				after := time.Now()
				latencies[client] = append(latencies[client], after.Sub(now).Seconds()*1000)
				now = after
			}
		}()
	}
	all.Wait()
	seconds := time.Since(begun).Seconds()
	sorted := slices.Concat(latencies...)
	slices.Sort(sorted)
	count := len(sorted)
	text, err := json.Marshal(map[string]float64{
		"requests": float64(count), "perSecond": float64(count) / seconds,
		"p50": sorted[count/2], "p99": sorted[count*99/100], "worst": sorted[count-1],
	})
	must(err)
	return string(text)
}
`;
