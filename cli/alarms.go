package cli

import (
	"strings"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/etcdctl"
)

// etcdctlAccess returns how an operator reaches a member as this command does. locked says that the
// cluster has auth on. Without a user or a certificate, the operator then has to be root.
func etcdctlAccess(s settings, endpoint string, locked bool) etcdctl.Access {
	a := etcdctl.Access{Endpoint: endpoint, User: s.as.User}
	if !strings.HasPrefix(endpoint, "http://") {
		a.CA, a.Cert, a.Key = s.client.CA, s.client.Cert, s.client.Key
	}
	if locked && a.User == "" && a.Cert == "" {
		a.User = "root"
	}
	return a
}

// warnOfRestored says what to do about the alarms that a snapshot of this revision had.
func warnOfRestored(w *host, done datadir.Finished, bump, revision int64) {
	if bump > 0 { // then its history is compacted
		revision = 0
	} else {
		revision++ // of the mark. The snapshot may be compacted up to its own
	}
	access := etcdctlAccess(w.s, w.s.policy.ClientURLHere(w.last), done.Auth)
	for _, kind := range done.Alarms {
		w.reporter.log.Warn(access.Alarm(kind, revision))
	}
}
