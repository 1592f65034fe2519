package patroni

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Store is the part of etcdapi.API that this package uses.
type Store interface {
	KeyNames(ctx context.Context, cluster joiner.ID, prefix string, limit int) (names []string, more bool, err error)
	KeyValues(ctx context.Context, cluster joiner.ID, prefix string, limit int) (values map[string][]byte, more bool, err error)
	LeasedKeyNames(ctx context.Context, cluster joiner.ID, limit int) (names []string, more bool, err error)
	TimeToLive(ctx context.Context, cluster joiner.ID, key string) (time.Duration, error)
	AuthIsOn(ctx context.Context, cluster joiner.ID) (bool, error)
}

// Cluster is a Patroni cluster. It has no nodes if all their keys have expired, because Patroni is stopped or cannot use
// etcd, or because the cluster no longer exists.
type Cluster struct {
	Dir    string // NAMESPACE/SCOPE, and with Citus NAMESPACE/SCOPE/GROUP
	Scope  string
	Group  string // the Citus group, or ""
	Nodes  []Node
	Paused bool // according to the dynamic settings; a node may not have noticed yet

	Leader     string // the name of the node that holds the leader key, or ""
	Leaderless bool   // no node holds the leader key, although one should
	Failsafe   bool
	Timeouts   Timeouts // as Patroni applies them
	Promotions []Promotion

	Local Local // set by Locate
}

// HasNodes reports whether any node is registered in etcd.
func (c Cluster) HasNodes() bool { return len(c.Nodes) > 0 }

// Node is what Patroni calls a member.
type Node struct {
	Name    string
	Version Version
	Paused  bool // the node has noticed the pause

	Host        string // of its PostgreSQL
	State       string // of its PostgreSQL
	Replication string // the state of a replica's connection to the primary
	Timeline    int64
	Position    int64 // in the WAL

	// Read does not set these.
	Lease   int64
	IsLocal bool
}

// Found is the result of a search.
type Found struct {
	Clusters []Cluster
	Partial  bool // the search has reached a limit, so there may be more
}

// The limits of a search. A cluster has about ten keys, and one lease for each node.
const (
	maxKeys     = 2000
	maxLeases   = 5000
	maxClusters = 1000
	maxNodes    = 200
	maxDir      = 512 // bytes
)

const defaultNamespace = "/service/"

// Read finds the clusters in all namespaces. If there is an error, it also returns the clusters that it has read
// so far.
func Read(ctx context.Context, store Store, etcd joiner.ID) (Found, error) {
	names, partial, err := findKeys(ctx, store, etcd)
	if err != nil {
		return Found{Partial: true}, err
	}

	dirs := ClusterDirs(names)
	found := Found{Partial: partial || len(dirs) > maxClusters}
	for _, dir := range dirs[:min(len(dirs), maxClusters)] {
		c, more, err := readCluster(ctx, store, etcd, dir)
		if err != nil {
			found.Partial = true
			return found, err
		}
		found.Partial = found.Partial || more
		if c.HasNodes() || c.Leaderless {
			c.Scope, c.Group = scopeOf(dir, names)
			found.Clusters = append(found.Clusters, c)
		}
	}

	return found, nil
}

// findKeys returns a list of key names that includes the keys of all nodes. Patroni's keys begin with a slash. If
// too many keys do, findKeys finds the nodes through the leases instead, because each node attaches its key to a
// lease of its own.
func findKeys(ctx context.Context, store Store, etcd joiner.ID) (names []string, partial bool, err error) {
	names, more, err := store.KeyNames(ctx, etcd, "/", maxKeys)
	if err != nil || !more {
		return names, false, err
	}

	usual, _, err := store.KeyNames(ctx, etcd, defaultNamespace, maxKeys)
	if err != nil {
		return names, true, err
	}

	// Leave half of the time for reading the clusters that were found.
	limited, cancel := context.WithTimeout(ctx, searchTime/2)
	defer cancel()
	leased, partial, err := store.LeasedKeyNames(limited, etcd, maxLeases)
	if limited.Err() != nil {
		partial, err = true, ctx.Err()
	}

	return slices.Concat(names, usual, leased), partial, err
}

// ClusterDirs returns each DIR for which there is a key DIR/members/NAME or DIR/initialize, which never expires. Those
// with nodes come first, so that a search that reaches a limit does not miss them for the sake of abandoned clusters.
func ClusterDirs(names []string) []string {
	withNodes := map[string]bool{}
	initialized := map[string]bool{}
	for _, name := range names {
		parent, _ := path.Split(name)
		if dir, isNode := strings.CutSuffix(parent, "/members/"); isNode {
			withNodes[dir] = true
		} else if dir, found := strings.CutSuffix(name, "/initialize"); found {
			initialized[dir] = true
		}
	}

	maps.DeleteFunc(initialized, func(dir string, _ bool) bool { return withNodes[dir] })
	dirs := slices.Concat(slices.Sorted(maps.Keys(withNodes)), slices.Sorted(maps.Keys(initialized)))
	return slices.DeleteFunc(dirs, func(dir string) bool { return !strings.HasPrefix(dir, "/") || len(dir) > maxDir })
}

// scopeOf splits a cluster's directory into scope and group. With Citus, each group is a numbered directory below
// the scope, and the coordinator is group 0.
func scopeOf(dir string, keys []string) (scope, group string) {
	parent, last := path.Dir(dir), path.Base(dir)
	ofCoordinator := func(key string) bool { return strings.HasPrefix(key, parent+"/0/") }
	if _, err := strconv.ParseUint(last, 10, 31); err == nil && slices.ContainsFunc(keys, ofCoordinator) {
		return path.Base(parent), last
	}
	return last, ""
}

func readCluster(ctx context.Context, store Store, etcd joiner.ID, dir string) (c Cluster, partial bool, err error) {
	c.Dir = dir
	nodes, partial, err := store.KeyValues(ctx, etcd, dir+"/members/", maxNodes)
	for _, key := range slices.Sorted(maps.Keys(nodes)) {
		if node, ok := parseNode(path.Base(key), nodes[key]); ok {
			c.Nodes = append(c.Nodes, node)
		}
	}

	if err != nil {
		return c, partial, err
	}

	keys := map[string][]byte{}
	for _, name := range []string{"config", "history", "initialize", "leader"} {
		values, _, err := store.KeyValues(ctx, etcd, dir+"/"+name, 1)
		if err != nil {
			return c, partial, err
		}
		maps.Copy(keys, values)
	}

	c.setConfig(keys[dir+"/config"])
	c.Promotions = parseHistory(keys[dir+"/history"])
	expectsLeader := needsLeader(dir, keys)
	if !c.HasNodes() {
		expectsLeader = wasInitialized(dir, keys)
	}

	c.Leader = string(keys[dir+"/leader"])
	c.Leaderless = c.Leader == "" && expectsLeader
	return c, partial, nil
}

// ClustersIn returns the directory, the nodes and the dynamic settings of each cluster in a set of keys, such as those
// of the v2 API.
func ClustersIn(values map[string][]byte) (clusters []Cluster) {
	names := slices.Sorted(maps.Keys(values))
	dirs := ClusterDirs(names)
	for _, dir := range dirs[:min(len(dirs), maxClusters)] {
		c := Cluster{Dir: dir}
		for _, key := range names {
			if name, isMember := strings.CutPrefix(key, dir+"/members/"); isMember {
				if node, ok := parseNode(name, values[key]); ok {
					c.Nodes = append(c.Nodes, node)
				}
			}
		}
		c.setConfig(values[dir+"/config"])
		clusters = append(clusters, c)
	}

	return clusters
}

// wasInitialized reports whether the keys that never expire are those of Patroni rather than of another application:
// initialize is PostgreSQL's system identifier, and config is a JSON object.
func wasInitialized(dir string, keys map[string][]byte) bool {
	var config map[string]json.RawMessage
	_, idErr := strconv.ParseUint(string(keys[dir+"/initialize"]), 10, 64)
	configErr := json.Unmarshal(keys[dir+"/config"], &config)
	return idErr == nil && configErr == nil
}

// needsLeader reports whether a cluster should have a primary. It should not while the first node runs initdb: the
// initialize key is empty then, and config is written only afterwards. A standby cluster need not either, because
// its nodes replicate from the remote primary even without a leader.
func needsLeader(dir string, keys map[string][]byte) bool {
	var config struct {
		Standby map[string]json.RawMessage `json:"standby_cluster"`
	}
	_ = json.Unmarshal(keys[dir+"/config"], &config) // as in setConfig
	systemID, claimed := keys[dir+"/initialize"]
	hasOnlyConfig := !claimed && len(keys[dir+"/config"]) > 0
	initialized := len(systemID) > 0 || hasOnlyConfig
	return initialized && len(config.Standby) == 0
}

// parseNode parses the value of a member key. It returns false if the key belongs to another application. Every
// Patroni that supports the v3 API writes these fields.
func parseNode(name string, value []byte) (Node, bool) {
	var fields struct {
		Version, State string
		APIURL         string `json:"api_url"`
		ConnURL        string `json:"conn_url"`
		Pause          bool
		Replication    string `json:"replication_state"`
		Timeline       int64
		Position       int64 `json:"xlog_location"`
	}
	if err := json.Unmarshal(value, &fields); err != nil || fields.APIURL+fields.ConnURL == "" {
		return Node{}, false
	}
	version, ok := parseVersion(fields.Version)
	n := Node{
		Name: name, Version: version, Paused: fields.Pause,
		State: fields.State, Replication: fields.Replication, Timeline: fields.Timeline, Position: fields.Position,
	}
	if u, err := url.Parse(cmp.Or(fields.ConnURL, fields.APIURL)); err == nil {
		n.Host = u.Hostname()
	}
	return n, ok
}

// searchTime limits the duration of a search through many leases or clusters.
const searchTime = 20 * time.Second

// Attempts is how many times a caller should try Check. A read fails if the member that serves it has just lost
// the leadership.
const Attempts = 3

// Check reads the clusters from etcd, and returns the verdict of Judge. It reads only what Judge needs, because
// asking whether authentication is enabled adds an entry to the raft log. The caller need not set ch.Auth, because
// Check asks etcd. This host's files are below the directory root. The result partial is true if the search may have
// missed a cluster.
func Check(ctx context.Context, store Store, etcd joiner.ID, root string, ch Change) (v Verdict, partial bool, err error) {
	if !ch.affectsOldPatroni() && !ch.Outage {
		return Verdict{}, false, nil
	}

	limited, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	found, err := Read(limited, store, etcd)
	if !ch.affectsOldPatroni() { // an outage causes only a warning, so a failed search must not stop the command
		return Judge(Locate(root, found.Clusters), ch), false, nil
	}

	outOfTime := limited.Err() != nil && ctx.Err() == nil
	if err != nil && !outOfTime {
		return Verdict{}, true, err
	}

	hasOld := slices.ContainsFunc(found.Clusters, func(c Cluster) bool { return !c.hasFix(LoginFix) })
	if !hasOld && !ch.Outage {
		return Verdict{}, found.Partial, nil
	}

	var authErr error
	if hasOld {
		ch.Auth, authErr = store.AuthIsOn(ctx, etcd)
	}

	return Judge(Locate(root, found.Clusters), ch), found.Partial, authErr
}

// HasKeys reports whether Patroni has used this etcd. Unlike Read, it accepts the names of keys as evidence, whatever
// their values are.
func HasKeys(ctx context.Context, store Store, etcd joiner.ID) bool {
	names, _, _ := findKeys(ctx, store, etcd) // the etcd user may lack permission to list keys
	isPersistent := func(name string) bool {
		dir, isConfig := strings.CutSuffix(name, "/config")
		return isConfig && slices.Contains(names, dir+"/initialize")
	}

	isUsual := func(name string) bool {
		_, key, _ := strings.Cut(strings.TrimPrefix(name, defaultNamespace), "/")
		return strings.HasPrefix(name, defaultNamespace) && slices.Contains([]string{"config", "initialize", "leader"}, key)
	}

	if slices.ContainsFunc(names, isPersistent) || slices.ContainsFunc(names, isUsual) {
		return true
	}

	found, _ := Read(ctx, store, etcd)
	return len(found.Clusters) > 0
}

// usualNamespace matches Patroni's default namespace, Debian's, and those of the common installers.
var usualNamespace = regexp.MustCompile(`^/(service|db|pg)$|postgres|patroni`)

// UsesV2 reports whether a top-level directory in the v2 store appears to belong to Patroni. The parameter local is
// the result of LocalDirs. If the v3 store has a running cluster in the same directory, the v2 keys are assumed to be
// left over from a migration.
func UsesV2(v2, local []string, v3 []Cluster) bool {
	return slices.ContainsFunc(v2, func(top string) bool {
		isBelow := func(dir string) bool { return strings.HasPrefix(dir, top+"/") }
		migrated := slices.ContainsFunc(v3, func(c Cluster) bool { return c.HasNodes() && isBelow(c.Dir) })
		looksLikePatroni := usualNamespace.MatchString(top) || slices.ContainsFunc(local, isBelow)
		return looksLikePatroni && !migrated
	})
}
