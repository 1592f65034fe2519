package adopt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// connect asks the cluster with one set of TLS files after the other, and keeps the first with which
// this host may change the membership. Only the members know which that is: a server's certificate
// may lack the usage for clients, and with auth its common name counts.
func (a *adoption) connect(ctx context.Context) (joiner.Status, error) {
	var failed error
	for _, files := range a.candidates() {
		o := a.options
		o.Client = files
		status, err := a.ask(ctx, o)
		if err == nil {
			a.options = o
			a.learn("cacert", files.CA)
			a.learn("cert", files.Cert)
			a.learn("key", files.Key)
			return status, nil
		}
		if failed == nil || errors.Is(err, errLogin) { // a later stage than any failure of TLS
			failed = err
		}
	}
	return joiner.Status{}, failed
}

// candidates returns the TLS files that may open the client ports, the likeliest first. Files that
// flags name are in all of them.
func (a *adoption) candidates() (all []etcdapi.TLSFiles) {
	given, path := a.options.Client, a.unit.Etcd.Path
	if !strings.Contains(a.options.Sources.Endpoints, "https://") {
		return []etcdapi.TLSFiles{given}
	}
	cas := []string{given.CA}
	if given.CA == "" {
		cas = union(nonEmpty(path("trusted-ca-file"), path("peer-trusted-ca-file")), []string{""}) // "": those of the system
	}
	for _, ca := range cas {
		for _, pair := range a.pairs() {
			pair.CA = ca
			if !slices.Contains(all, pair) {
				all = append(all, pair)
			}
		}
	}
	return all
}

// pairs returns the certificates to try, with their keys. The zero value stands for none.
func (a *adoption) pairs() (all []etcdapi.TLSFiles) {
	if given := a.options.Client; given.Cert != "" || given.Key != "" {
		return []etcdapi.TLSFiles{given}
	}
	if a.unit.Etcd.Path("trusted-ca-file") == "" { // this etcd asks for none
		all = append(all, etcdapi.TLSFiles{})
	}
	for _, prefix := range []string{"client-", "", "peer-client-", "peer-"} {
		if cert := a.unit.Etcd.Path(prefix + "cert-file"); cert != "" {
			all = append(all, etcdapi.TLSFiles{Cert: cert, Key: a.unit.Etcd.Path(prefix + "key-file")})
		}
	}
	return append(all, etcdapi.TLSFiles{})
}

func nonEmpty(items ...string) []string {
	return slices.DeleteFunc(items, func(item string) bool { return item == "" })
}

// errLogin marks a cluster that has accepted the connection, and not the user.
var errLogin = errors.New("the cluster has authentication enabled")

// ask returns the status of the cluster, if this host is a member of it and may change it.
func (a *adoption) ask(ctx context.Context, o settings.Options) (joiner.Status, error) {
	s, err := confload.Resolve(ctx, a.input(o), confload.Observer)
	if err != nil {
		return joiner.Status{}, err
	}
	s.Etcd = etcdbin.Source{Given: true} // its version does not matter yet
	h, err := a.open(s)
	if err != nil {
		return joiner.Status{}, err
	}
	defer h.Close()
	if err := a.checkData(h, s.Policy.DataDir); err != nil {
		return joiner.Status{}, err
	}
	status, seen, err := host.AwaitStatus(ctx, s.Policy, h.Observe)
	if err != nil {
		return status, exit.Refused(err)
	}
	if denial, denied := joiner.NotRoot(s.Policy, seen, "change its membership"); denied {
		return status, deniedError(denial)
	}
	return status, host.StatusExit(s.Policy, seen, status, isMember)
}

// checkData makes sure that the data dir is the one in use. With another one, the next start would
// find no data, and replace a healthy member.
func (a *adoption) checkData(h observer, dataDir string) error {
	disk, err := h.ReadDisk()
	switch {
	case err != nil:
		return exit.Refused(err)
	case !disk.Running:
		return exit.Refused(fmt.Errorf("no etcd runs on %q, which is the data dir as far as the settings of %s show: give --data-dir=DIRECTORY, as this host calls it", dataDir, a.unit.Name))
	}
	return nil
}

func isMember(s joiner.Status) error {
	if s.Data != joiner.OwnMember {
		return exit.Refused(fmt.Errorf("the data of this host is not that of a member of cluster %s: elastic-etcd plan says more", s.Cluster.ID))
	}
	return nil
}

func deniedError(denial joiner.Plan) error {
	switch denial.Reason {
	case joiner.AuthRequired: // the usual hint offers a variable, which would not last
		denial.Hint = "give a user with the role root: --user=NAME --password-file=FILE, or a certificate with that common name: --cert=FILE --key=FILE"
	case joiner.AuthFailed:
	default:
		return host.DeniedExit(denial)
	}
	return exit.With(denial.Exit, fmt.Errorf("%w: %w", errLogin, host.DeniedExit(denial)))
}

// observer is the part of host.Host that an adoption uses. It cannot change anything.
type observer interface {
	ReadDisk() (joiner.Disk, error)
	Observe(context.Context) (joiner.Observation, error)
	Close()
}

// openHost connects without a log, because attempts are expected to fail.
func openHost(s settings.Settings) (observer, error) {
	log := logrus.New()
	log.SetOutput(io.Discard)
	return host.New(s, logging.NewReporter(log))
}
