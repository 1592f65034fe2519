package endpoints

import (
	"context"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// SpeaksTLS reports whether a host is configured with TLS files for the client ports.
func SpeaksTLS(s settings.Settings) bool { return s.Client != etcdapi.TLSFiles{} }

// Observer observes this host's data directory and discovery sources, and the clusters that they lead to.
type Observer func(context.Context) (joiner.Status, joiner.Observation, error)

// Find returns the voters, and works on any host. On a member, the data directory identifies the cluster. Any other
// host first queries --endpoints and the last known members, as an application could, and uses its other discovery
// sources only if that fails.
func Find(ctx context.Context, s settings.Settings, observe Observer, last State, accept joiner.ID) (List, error) {
	// Without PeerTLS, New would read the files of s.Client, and a host that has only the secret has none.
	api, err := etcdapi.New(etcdapi.Config{Endpoints: s.Endpoints, Client: s.Client, ClientTLS: s.ClientTLS, PeerTLS: s.ClientTLS, CipherSuites: s.CipherSuites, As: s.Credentials})
	if err != nil {
		return List{}, exit.Usagef("%w", err)
	}
	defer api.Close()
	search := Search{API: api, TLS: SpeaksTLS(s), Seeds: s.Endpoints, Last: last, Accept: accept}
	seeded := len(s.Endpoints)+len(last.Seeds) > 0
	if seeded && s.Policy.DataDir == "" {
		hasOtherSources := s.Sources.Bootstrap.Flag != "" || len(s.Sources.Hints) > 0
		if l, err := search.Find(ctx); err == nil || !hasOtherSources {
			return l, err
		}
	}
	status, o, err := observe(ctx)
	switch {
	case err != nil:
		return List{}, exit.Refused(err)
	case o.Disk.State == joiner.DiskData:
		return OfMember(s.Policy, o, search.TLS)
	case status.Quorum:
		return search.ChooseCluster(ctx, []joiner.Cluster{status.Cluster})
	case seeded && s.Policy.DataDir != "":
		return search.Find(ctx)
	}
	return List{}, noQuorumError(o.Failures)
}
