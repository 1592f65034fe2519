package disaster

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/etcdctl"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// etcdctlAccess returns how an operator reaches a member as this command does. locked says that the
// cluster has auth on. Without a user or a certificate, the operator then has to be root.
func etcdctlAccess(s settings.Settings, endpoint string, locked bool) etcdctl.Access {
	a := etcdctl.Access{Endpoint: endpoint, User: s.Credentials.User}
	if !strings.HasPrefix(endpoint, "http://") {
		a.CA, a.Cert, a.Key = s.Client.CA, s.Client.Cert, s.Client.Key
	}
	if locked && a.User == "" && a.Cert == "" {
		a.User = "root"
	}
	return a
}

// warnOfRestored says what to do about the alarms that a snapshot of this revision had.
func warnOfRestored(w *host.Host, done datadir.Finished, bump, revision int64) {
	if bump > 0 { // then its history is compacted
		revision = 0
	} else {
		revision++ // of the mark. The snapshot may be compacted up to its own
	}
	access := etcdctlAccess(w.Settings, w.Settings.Policy.ClientURLHere(w.Last), done.Auth)
	for _, kind := range done.Alarms {
		w.Reporter.Log.Warn(access.Alarm(kind, revision))
	}
}

// alarmsOf says what to do about the alarms that the cluster had when it was lost.
func (r *Recovery) alarmsOf(c joiner.Cluster) (advice []string) {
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

// warnOfAlarms logs each of them once.
func (r *Recovery) warnOfAlarms() {
	for _, text := range r.alarms {
		if !r.logged[text] {
			r.Reporter.Log.Warn(text)
			r.logged[text] = true
		}
	}
}
