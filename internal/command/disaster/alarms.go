package disaster

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdctl"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
	"github.com/sttts/elastic-etcd/joiner"
)

// etcdctlAccess returns the etcdctl options with which an operator reaches a member the way this
// command does. If auth is enabled and the command has neither a user nor a certificate, the
// operator has to log in as root.
func etcdctlAccess(s settings.Settings, endpoint string, authEnabled bool) etcdctl.Access {
	a := etcdctl.Access{Endpoint: endpoint, User: s.Credentials.User, ByVariables: s.CAs != nil}
	a.Program = etcdbin.Etcdctl(etcdbin.Installed(sysroot.Path(etcdbin.Dir)))
	if !strings.HasPrefix(endpoint, "http://") {
		a.CA, a.Cert, a.Key = s.Client.CA, s.Client.Cert, s.Client.Key
	}
	if authEnabled && a.User == "" && a.Cert == "" {
		a.User = "root"
	}
	return a
}

// warnOfRestoredAlarms logs what to do about each alarm that was active in the restored snapshot. The parameter
// revision is the snapshot's revision, and bump is how far the restore raised it. The advice for NOSPACE names a
// revision to compact to, unless that revision is zero.
func warnOfRestoredAlarms(h *host.Host, done datadir.Finished, bump, revision int64) {
	if bump > 0 { // a bump has already compacted the history
		revision = 0
	} else {
		revision++ // the snapshot may already be compacted up to its own revision, so use the next one, which holds the recovery marker
	}
	access := etcdctlAccess(h.Settings, h.Settings.Policy.ClientURLHere(h.Last), done.Auth)
	for _, kind := range done.Alarms {
		h.Reporter.Log.Warn(access.Alarm(kind, revision))
	}
}

// alarmAdvice returns what to do about each alarm that the cluster had when it was lost.
func (r *Recovery) alarmAdvice(c joiner.Cluster) (advice []string) {
	i := slices.IndexFunc(c.Members, func(m joiner.Member) bool { return m.ID == r.plan.Chosen.Member && m.Started() })
	if i < 0 {
		return nil
	}
	for _, kind := range (joiner.Status{Cluster: c}).Alarms() {
		if text := etcdctlAccess(r.Settings, c.Members[i].ClientURLs[0], false).Alarm(kind, 0); text != "" {
			advice = append(advice, text)
		}
	}
	return advice
}

// warnOfAlarms logs the advice about alarms that has not been logged yet.
func (r *Recovery) warnOfAlarms() {
	for _, text := range r.alarms {
		if !r.logged[text] {
			r.Reporter.Log.Warn(text)
			r.logged[text] = true
		}
	}
}
