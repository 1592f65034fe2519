module github.com/sttts/elastic-etcd/e2e/raftsim

go 1.27.0

replace github.com/sttts/elastic-etcd => ../..

require (
	github.com/coreos/go-semver v0.3.1
	github.com/sttts/elastic-etcd v0.0.0
	go.etcd.io/etcd/client/pkg/v3 v3.7.5
	go.etcd.io/etcd/raft/v3 v3.5.37
	go.etcd.io/etcd/server/v3 v3.7.5
	go.etcd.io/raft/v3 v3.7.0
	go.uber.org/zap v1.28.0
	google.golang.org/protobuf v1.36.12
)

require (
	github.com/beorn7/perks v1.0.1 // indirect
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/gogo/protobuf v1.3.2 // indirect
	github.com/golang/protobuf v1.5.4 // indirect
	github.com/jonboulle/clockwork v0.5.0 // indirect
	github.com/munnerz/goautoneg v0.0.0-20191010083416-a7dc8b61c822 // indirect
	github.com/pandatix/go-abnf v0.5.5 // indirect
	github.com/prometheus/client_golang v1.25.0 // indirect
	github.com/prometheus/client_model v0.6.3 // indirect
	github.com/prometheus/common v0.75.0 // indirect
	github.com/prometheus/procfs v0.23.0 // indirect
	go.etcd.io/etcd/api/v3 v3.7.5 // indirect
	go.etcd.io/etcd/pkg/v3 v3.7.5 // indirect
	go.uber.org/multierr v1.11.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
)

// elastic-etcd requires newer versions of these, for packages that the simulation does not import.
replace (
	go.etcd.io/etcd/pkg/v3 => go.etcd.io/etcd/pkg/v3 v3.6.18
	go.etcd.io/etcd/server/v3 => go.etcd.io/etcd/server/v3 v3.6.18
	go.etcd.io/raft/v3 => go.etcd.io/raft/v3 v3.6.0
)
