package main

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"bench/load"
)

// One program loads both HTTP APIs, so that the callers cost the same. Each caller keeps its connection.
func httpRequests(store string, operation string, endpoints string, clients int, length time.Duration, keys int, valueBytes int) {
	urls := strings.Split(endpoints, ",")
	if store == "etcd" {
		urls = connectToLeader(endpoints).Endpoints()
	}
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clients, DisableCompression: true}}
	value := strings.Repeat("v", valueBytes)
	fmt.Println(load.Run(clients, length, func(number int) error {
		build := flotillaRequest
		if store == "etcd" {
			build = etcdRequest
		}
		request, err := build(operation, urls[number%len(urls)], fmt.Sprintf("key-%d", number*7919%keys), value)
		if err != nil {
			return err
		}
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err == nil && response.StatusCode >= 300 {
			return fmt.Errorf("%s: %s", response.Status, body)
		}
		return err
	}))
}

func flotillaRequest(operation string, url string, key string, value string) (*http.Request, error) {
	if operation == "get" {
		value = ""
	}
	request, err := http.NewRequest(strings.ToUpper(operation), url+"/v1/kv/"+key, strings.NewReader(value))
	if err == nil {
		request.Header.Set("Authorization", "Bearer "+os.Getenv("FLOTILLA_TOKEN"))
	}
	return request, err
}

func etcdRequest(operation string, url string, key string, value string) (*http.Request, error) {
	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	if operation == "get" {
		return http.NewRequest("POST", url+"/v3/kv/range", strings.NewReader(`{"key":"`+encode(key)+`"}`))
	}
	return http.NewRequest("POST", url+"/v3/kv/put", strings.NewReader(`{"key":"`+encode(key)+`","value":"`+encode(value)+`"}`))
}
