module bench/etcd

go 1.24

require (
	bench/load v0.0.0
	go.etcd.io/etcd/client/v3 v3.6.16
	go.etcd.io/etcd/server/v3 v3.6.16
)

replace bench/load => ../load
