package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// connect tries each candidate set of TLS files against the cluster, and keeps the first one that allows this host to
// change the membership. Trying is the only way to find out: a server certificate may not be valid for client
// authentication, and with auth enabled, the certificate's common name determines the permissions.
func (a *adoption) connect(ctx context.Context) (joiner.Status, error) {
	var failed error
	for _, files := range a.tlsCandidates() {
		o := a.options
		o.Client = files
		status, err := a.queryCluster(ctx, o)
		if err == nil {
			a.useTLSFiles(files)
			return status, nil
		}
		if failed == nil || errors.Is(err, errLogin) { // prefer a rejected login to a TLS failure, because that attempt got further
			failed = err
		}
	}

	return joiner.Status{}, failed
}

// useTLSFiles adds the files to the configuration, unless every command finds them in etcd's settings anyway. A copy of
// the paths would go stale when the operator gives etcd other files.
func (a *adoption) useTLSFiles(files etcdapi.TLSFiles) {
	isDerived := a.options.Client == etcdapi.TLSFiles{} && a.options.Fleet.SecretFile == ""
	if isDerived && files == confload.ClientFilesOf(a.unit.Etcd) {
		return
	}

	a.options.Client = files
	a.setDefault("cacert", files.CA)
	a.setDefault("cert", files.Cert)
	a.setDefault("key", files.Key)
}

// tlsCandidates returns the sets of TLS files that the client ports might accept, the most likely first. Any file that
// was given as a flag is part of every set.
func (a *adoption) tlsCandidates() (all []etcdapi.TLSFiles) {
	given, path := a.options.Client, a.unit.Etcd.Path
	if !strings.Contains(a.options.Sources.Endpoints, "https://") {
		return []etcdapi.TLSFiles{given}
	}

	cas := []string{given.CA}
	if given.CA == "" {
		cas = union(nonEmpty(path("trusted-ca-file"), path("peer-trusted-ca-file")), []string{""}) // "" stands for the system's CAs
	}

	for _, ca := range cas {
		for _, pair := range a.keyPairs() {
			pair.CA = ca
			if !slices.Contains(all, pair) {
				all = append(all, pair)
			}
		}
	}

	return all
}

// keyPairs returns the certificate and key pairs to try. The zero value means no client certificate.
func (a *adoption) keyPairs() (all []etcdapi.TLSFiles) {
	if given := a.options.Client; given.Cert != "" || given.Key != "" {
		return []etcdapi.TLSFiles{given}
	}
	if a.unit.Etcd.Path("trusted-ca-file") == "" { // this etcd does not ask for a client certificate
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

// errLogin marks an error in which the cluster accepted the connection, but rejected the user.
var errLogin = errors.New("the cluster has authentication enabled")

// queryCluster returns the status of the cluster, or an error unless this host is a member and is allowed to change
// the membership.
func (a *adoption) queryCluster(ctx context.Context, o settings.Options) (joiner.Status, error) {
	s, err := confload.Resolve(ctx, a.input(o), confload.Observer)
	if err != nil {
		return joiner.Status{}, err
	}

	s.Etcd = etcdbin.Source{Given: true} // the version of etcd does not matter yet
	h, err := a.open(s)
	if err != nil {
		return joiner.Status{}, err
	}
	defer h.Close()

	if err := a.checkData(h, s.Policy.DataDir); err != nil {
		return joiner.Status{}, alsoFailing(err, a.checkAccessWithoutData(ctx, h, s.Policy))
	}

	status, seen, err := host.AwaitStatus(ctx, s.Policy, h.Observe)
	if err != nil {
		return status, err
	}

	if denial, denied := joiner.NotRoot(s.Policy, seen, "change its membership"); denied {
		return status, deniedError(denial)
	}

	// The usual steps without a quorum assume that elastic-etcd checks each start, on all hosts.
	err = host.RequireQuorum(s.Policy, seen, status)
	if failed, is := errors.AsType[*exit.Error](err); is && failed.Code == joiner.ExitNotNow && !status.Slow {
		return status, failed.WithHintf("to see how to bring the quorum back, run: `elastic-etcd doctor --unit=%s`",
			a.unit.Name)
	}
	return status, cmp.Or(err, requireMember(status))
}

// checkData verifies that the running etcd uses this data directory. If the directory were wrong, the next start would
// find no data, and would replace a healthy member.
func (a *adoption) checkData(h observer, dataDir string) error {
	disk, err := h.ReadDisk()
	switch {
	case err != nil:
		return exit.Refused(err)
	case !disk.Running:
		return exit.Refused(fmt.Errorf("no etcd runs on %q, which is the data directory according to the settings of %s: "+
			"pass --data-dir=DIRECTORY, with the path as it is on this host", dataDir, a.unit.Name))
	}
	return nil
}

// checkAccessWithoutData finds the obstacle that the operator would meet after passing the data directory. A script
// that hides that directory usually hides etcd's URLs and certificates too.
func (a *adoption) checkAccessWithoutData(ctx context.Context, h observer, p joiner.Policy) error {
	_, seen, err := h.Observe(ctx)
	if err != nil {
		return nil
	}

	if denial, isDenied := joiner.NotRoot(p, seen, "change its membership"); isDenied {
		return deniedError(denial)
	}
	if len(seen.Clusters) == 0 && !a.unit.Etcd.IsComplete() {
		return errors.New("the unit does not show how to reach etcd: pass --endpoints=URL, " +
			"with TLS also --cacert, --cert and --key, and with authentication --user and --password-file")
	}
	return nil
}

// alsoFailing names both obstacles at once. Either may be nil.
func alsoFailing(first, second error) error {
	if first == nil || second == nil {
		return cmp.Or(first, second)
	}
	return exit.Errorf("%w; also, %w", first, second)
}

func requireMember(s joiner.Status) error {
	if s.Data != joiner.OwnMember {
		return exit.Refused(advice.Errorf("the data on this host does not belong to a member of cluster %s: "+
			"for details, run `elastic-etcd plan`", s.Cluster.ID))
	}
	return nil
}

func deniedError(denial joiner.Plan) error {
	switch denial.Reason {
	case joiner.AuthRequired: // the usual hint suggests an environment variable, which would not be stored
		denial.Hint = "pass a user with the role root: --user=NAME --password-file=FILE, or a certificate with that common name: --cert=FILE --key=FILE"
	case joiner.AuthFailed:
	default:
		return exit.OfPlanWithReason(denial)
	}
	return exit.Errorf("%w: %w", errLogin, exit.OfPlanWithReason(denial))
}
