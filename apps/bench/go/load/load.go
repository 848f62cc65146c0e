// Package load has what the programs for etcd and dragonboat share: the load, and the parsing of arguments.
package load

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

// Must ends the program if there is an error.
func Must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// Number parses an integer argument.
func Number(word string) int {
	value, err := strconv.Atoi(word)
	Must(err)
	return value
}

// Duration parses an argument in seconds.
func Duration(seconds string) time.Duration {
	value, err := time.ParseDuration(seconds + "s")
	Must(err)
	return value
}

// Run is runLoad of src/figures/load.ts. It returns a Load as JSON.
func Run(clients int, length time.Duration, request func(number int) error) string {
	var next atomic.Int64
	var all sync.WaitGroup
	latencies := make([][]float64, clients)
	begun := time.Now()
	for client := range clients {
		all.Add(1)
		go func() {
			defer all.Done()
			for now := time.Now(); now.Sub(begun) < length; {
				Must(request(int(next.Add(1))))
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
	Must(err)
	return string(text)
}
