package disaster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdctl"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
	"github.com/sttts/elastic-etcd/joiner"
)

// authAdvice explains what happens to auth and to the users when a cluster continues from older data.
type authAdvice struct {
	source       string // where the older data comes from, such as "the snapshot"
	hasSecret    bool   // the cluster has a secret, so elastic-etcd's commands can manage the users
	declinesAuth bool   // --auth=no
	etcdctl      etcdctl.Access
}

func newAuthAdvice(h *host.Host, source string, authOn bool) authAdvice {
	s := h.Settings
	return authAdvice{source, s.CAs != nil, s.DeclinesAuth, etcdctlAccess(s, s.Policy.ClientURLHere(h.Last), authOn)}
}

// warnings compares the auth state in the older data with the newest known state, which is nil if there is none.
func (a authAdvice) warnings(older datadir.Auth, newest *datadir.Auth) (all []string) {
	if newest != nil && newest.Revision < older.Revision {
		newest = nil // this host's data is even older, so it shows no later changes
	}
	wasOn, shouldBeOn := newest != nil && newest.On, a.hasSecret && !a.declinesAuth
	expectedOn := wasOn || shouldBeOn
	switch {
	case !older.On && expectedOn:
		all = append(all, fmt.Sprintf("auth is off in %s, so every client that can connect may read and write all keys; "+
			"once etcd runs and each application has its login, %s", a.source, a.enableHint(older)))
	case older.On && newest != nil && !newest.On:
		all = append(all, fmt.Sprintf("auth is on in %s, and off in the data of this host: etcd will refuse applications that do not log in", a.source))
	}
	if newest != nil {
		return append(all, a.userChanges(older.Users, newest.Users)...)
	}
	if names := clientsOf(older.Users); older.On || len(names) > 0 {
		all = append(all, fmt.Sprintf("users, passwords and rights come from %s (users besides root: %s), "+
			"so any later removal or change is undone; once etcd runs, check them: %s",
			a.source, quoteNames(names), a.command("client list", "user list")))
	}
	return all
}

func (a authAdvice) userChanges(older, newest map[string]datadir.User) (all []string) {
	var back, gone, passwords, rights []string
	for _, name := range slices.Sorted(maps.Keys(older)) {
		now, kept := newest[name]
		if !kept && name != secret.AdminName {
			back = append(back, name)
		}
		if kept && now.Password != older[name].Password {
			passwords = append(passwords, name)
		}
		if kept && now.Rights != older[name].Rights {
			rights = append(rights, name)
		}
	}
	for _, name := range clientsOf(newest) {
		if _, kept := older[name]; !kept {
			gone = append(gone, name)
		}
	}
	say := func(names []string, what, remedy string) {
		if len(names) > 0 {
			all = append(all, fmt.Sprintf("%s %s: %s; once etcd runs, %s", a.source, what, quoteNames(names), remedy))
		}
	}
	add, replace := "add them again", "set them again"
	if a.hasSecret {
		add, replace = "repeat elastic-etcd client add for each", "repeat elastic-etcd client add for each, with --replace"
	}
	say(back, "brings back users that were removed, with their passwords", "remove them again: "+a.removeCommands(back))
	say(gone, "lacks users that were added later", add)
	say(passwords, "brings back the former passwords of users", replace)
	say(rights, "brings back the former rights of users", replace)
	return all
}

func (a authAdvice) enableHint(older datadir.Auth) string {
	if _, hasRoot := older.Users[secret.AdminName]; !hasRoot && !a.hasSecret {
		return "run: " + a.etcdctl.Command("user add root") + " && " + a.etcdctl.Command("auth enable")
	}
	return "run: " + a.command("auth enable", "auth enable")
}

func (a authAdvice) removeCommands(names []string) string {
	var commands []string
	for _, name := range names[:min(len(names), maxNames)] {
		word := format.ShellWord(name)
		if strings.HasPrefix(name, "-") {
			word = "-- " + word
		}
		commands = append(commands, a.command("client remove "+word, "user delete "+word))
	}
	return strings.Join(commands, " && ")
}

// command returns the elastic-etcd command, or the etcdctl command if the cluster has no secret.
func (a authAdvice) command(own, ofEtcdctl string) string {
	if a.hasSecret {
		return "elastic-etcd " + own
	}
	return a.etcdctl.Command(ofEtcdctl)
}

func clientsOf(users map[string]datadir.User) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(users)), func(name string) bool { return name == secret.AdminName })
}

// maxNames limits the names in a message, to keep the log line readable.
const maxNames = 50

func quoteNames(names []string) string {
	switch {
	case len(names) == 0:
		return "none"
	case len(names) > maxNames:
		return fmt.Sprintf("%s and %d more", quoteNames(names[:maxNames]), len(names)-maxNames)
	}
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = fmt.Sprintf("%q", name)
	}
	return strings.Join(quoted, ", ")
}

// warnOfAuth logs how the restore changes auth and the users. It runs before the decision, so that a run without --yes
// shows the warnings too.
func (r Restore) warnOfAuth(h *host.Host) {
	older, err := datadir.SnapshotAuth(r.File)
	if err != nil {
		h.Reporter.Log.Warnf("the auth setting and the users will come from the snapshot, but cannot be read from it: %v", err)
		return
	}
	for _, text := range newAuthAdvice(h, "the snapshot", older.On).warnings(older, r.newestAuth(h.Settings.Policy.DataDir)) {
		h.Reporter.Log.Warn(text)
	}
}

// newestAuth returns the auth state in this host's data, or else in the data that a repair or a failed restore has
// archived. It returns nil if there is neither.
func (r Restore) newestAuth(dataDir string) *datadir.Auth {
	var taken time.Time
	if r.Snapshot.Time != nil {
		taken = *r.Snapshot.Time
	}
	a, err := datadir.ReadAuth(dataDir)
	if err != nil {
		a, err = datadir.LastArchivedAuth(dataDir, taken)
	}
	if err != nil {
		return nil
	}
	return &a
}

// warnOfAuth warns that the lost members may have had newer users and rights. It logs only on the host that the plan
// recovers from, and only if acknowledged writes may be lost.
func (r *Recovery) warnOfAuth() {
	if r.seen.Member != r.plan.Chosen.Member || !r.plan.MayLoseWrites() {
		return
	}
	own, err := datadir.ReadAuth(r.Settings.Policy.DataDir)
	if err != nil {
		return // etcd 2 has no database, and a damaged database makes the plan fail anyway
	}
	for _, text := range newAuthAdvice(r.Host, "its data", own.On).warnings(own, nil) {
		r.Reporter.Log.Warn("this member may be behind the lost ones: " + text)
	}
}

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
