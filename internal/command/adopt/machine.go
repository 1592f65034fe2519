package adopt

import (
	"context"
	"os"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/joiner"
)

// machine is how an adoption reaches the host's files, its systemd and the cluster.
type machine struct {
	root        string // the directory that contains /etc, or "" for /
	uid         int
	runningUnit func(ctx context.Context, name string) (*etcdunit.Target, error)
	namedUnit   func(ctx context.Context, name string) (*etcdunit.Target, error)
	installer   func(*etcdunit.Target) confwrite.Host
	open        func(settings.Settings) (observer, error)
}

func thisMachine() machine {
	return machine{uid: os.Geteuid(), runningUnit: runningUnit, namedUnit: etcdunit.Named, installer: confwrite.ThisHost, open: openHost}
}

func (m machine) path(file string) string { return m.root + file }

func (m machine) exists(file string) bool { return fspath.Exists(m.path(file)) }

// observer is what an adoption uses of a host.Host.
type observer interface {
	ReadDisk() (joiner.Disk, error)
	Observe(context.Context) (joiner.Status, joiner.Observation, error)
	Survey(context.Context, []joiner.Member, joiner.Observation) []joiner.Sighting
	ReadSettings(context.Context, joiner.Status) risk.SettingsFacts
	RecordPeers(joiner.Observation)
	UpdateOnlyMember(ctx context.Context, s joiner.Status, peerURLs []string) error
	Close()
}

type hostObserver struct{ *host.Host }

func (h hostObserver) ReadSettings(ctx context.Context, s joiner.Status) risk.SettingsFacts {
	return risk.ReadSettings(ctx, h.Host, s)
}

// UpdateOnlyMember fails if the cluster has any member besides this host's.
func (h hostObserver) UpdateOnlyMember(ctx context.Context, s joiner.Status, peerURLs []string) error {
	return h.API().Membership.Update(ctx, s.Cluster.ID, s.Own(), peerURLs, etcdapi.Under{Seen: []joiner.ID{s.Self}})
}

// openHost connects without logging, because some attempts are expected to fail.
func openHost(s settings.Settings) (observer, error) {
	s.Patient = true
	h, err := host.New(s, logging.NewQuietReporter(), host.Options{})
	return hostObserver{h}, err
}
