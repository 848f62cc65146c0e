module bench/etcd

go 1.27

require (
	bench/load v0.0.0
	go.etcd.io/etcd/client/v3 v3.7.5
	go.etcd.io/etcd/server/v3 v3.7.5
)

replace bench/load => ../load
