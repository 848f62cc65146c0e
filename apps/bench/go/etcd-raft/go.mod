module bench/etcd-raft

go 1.23

// The version that etcd 3.6 uses. It is also the fastest one.
require go.etcd.io/raft/v3 v3.6.0
