package admin

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdctl"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
	"github.com/sttts/elastic-etcd/joiner"
)

// Advice explains what happens to auth and to the users when a cluster continues from older data.
type Advice struct {
	// BackupHasAuth means that auth was on in the latest backup. That matters on a host without newer data.
	BackupHasAuth bool

	source       string // where the older data comes from, such as "the snapshot"
	hasSecret    bool   // the cluster has a secret, so elastic-etcd's commands can manage the users
	declinesAuth bool   // --auth=no
	etcdctl      etcdctl.Access
}

// NewAdvice returns the Advice for the cluster of a host.
func NewAdvice(s settings.Settings, o joiner.Observation, source string, authOn bool) Advice {
	access := EtcdctlAccess(s, s.Policy.ClientURLHere(o), authOn)
	return Advice{source: source, hasSecret: s.IssuesCertificates(), declinesAuth: s.DeclinesAuth, etcdctl: access}
}

// Warnings compares the auth state in the older data with the newest known state, which is nil if there is none.
func (a Advice) Warnings(older datadir.Auth, newest *datadir.Auth) (all []advice.Advice) {
	wasOn := a.BackupHasAuth
	if newest != nil {
		wasOn = newest.On
	}
	shouldBeOn := a.hasSecret && !a.declinesAuth
	expectedOn := wasOn || shouldBeOn
	switch {
	case !older.On && expectedOn:
		all = append(all, a.authIsOff(older))
	case older.On && newest != nil && !newest.On:
		all = append(all, advice.Of("auth is on in %s, and off in the data of this host: etcd will refuse applications that do not log in", a.source))
	}

	if newest != nil {
		return append(all, a.userChanges(older.Users, newest.Users)...)
	}

	if names := clientsOf(older.Users); older.On || len(names) > 0 {
		all = append(all, advice.Of("users, passwords and rights come from %s (users besides root: %s), "+
			"so any later removal or change is undone; once etcd runs, check them: %s",
			a.source, quoteNames(names), advice.Line(a.command("client list", "user list"))))
	}

	return all
}

// difference has the names of the users in which older data differs from the newest.
type difference struct{ removed, added, passwords, rights []string }

func differenceOf(older, newest map[string]datadir.User) (d difference) {
	for _, name := range slices.Sorted(maps.Keys(older)) {
		now, kept := newest[name]
		if !kept && name != secret.AdminName {
			d.removed = append(d.removed, name)
		}
		if kept && now.Password != older[name].Password {
			d.passwords = append(d.passwords, name)
		}
		if kept && now.Rights != older[name].Rights {
			d.rights = append(d.rights, name)
		}
	}

	for _, name := range clientsOf(newest) {
		if _, kept := older[name]; !kept {
			d.added = append(d.added, name)
		}
	}
	return d
}

// Kept is Warnings for a restore that keeps the newest users. The place is where they come from, and is "" if only the
// setting of auth is newer. The flag makes the restore take the older ones.
func (a Advice) Kept(older, newest datadir.Auth, place, flag string) (all []advice.Advice) {
	switch {
	case !newest.On && a.hasSecret && !a.declinesAuth:
		all = append(all, a.authIsOff(newest))
	case newest.On && !older.On && place == "":
		all = append(all, advice.Of("auth was enabled after %s, and stays on; once etcd runs, add each user that is missing: %s",
			a.source, advice.Line(a.command("client list", "user list"))))
	case newest.On && !older.On:
		all = append(all, advice.Of("auth was enabled after %s, and stays on", a.source))
	}

	var changes []string
	say := func(what string, names []string) {
		if len(names) > 0 {
			changes = append(changes, what+": "+quoteNames(names))
		}
	}

	d := differenceOf(older.Users, newest.Users)
	say("removed", d.removed)
	say("added", d.added)
	say("new password", d.passwords)
	say("other rights", d.rights)
	if len(changes) > 0 {
		all = append(all, advice.Of("the users stay as in %s, which differs from %s (%s); to take those of %s, pass %s",
			place, a.source, strings.Join(changes, "; "), a.source, flag))
	}
	return all
}

func (a Advice) authIsOff(data datadir.Auth) advice.Advice {
	return advice.Of("auth is off in %s, "+
		"so every client that can connect may read and write all keys; "+
		"once etcd runs and each application has its login, %s", a.source, a.enableHint(data))
}

func (a Advice) userChanges(older, newest map[string]datadir.User) (all []advice.Advice) {
	d := differenceOf(older, newest)
	say := func(names []string, what, remedy string) {
		if len(names) > 0 {
			all = append(all, advice.Of("%s %s: %s; once etcd runs, %s", a.source, what, quoteNames(names), remedy))
		}
	}

	add, replace := "add them again", "set them again"
	if a.hasSecret {
		add = "repeat elastic-etcd client add for each"
		replace = "repeat elastic-etcd client add for each, with --replace"
	}

	say(d.removed, "brings back users that were removed, with their passwords", "remove them again: "+a.removeCommands(d.removed))
	say(d.added, "lacks users that were added later", add)
	say(d.passwords, "brings back the former passwords of users", replace)
	say(d.rights, "brings back the former rights of users", replace)
	return all
}

func (a Advice) enableHint(older datadir.Auth) advice.Advice {
	if _, hasRoot := older.Users[secret.AdminName]; !hasRoot && !a.hasSecret {
		return advice.Of("run: %s", advice.Line(a.etcdctl.Command("user add root")+" && "+a.etcdctl.Command("auth enable")))
	}
	return advice.Of("run: `%s`", advice.Shell(a.command("auth enable", "auth enable")))
}

func (a Advice) removeCommands(names []string) string {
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
func (a Advice) command(own, ofEtcdctl string) string {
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

// EtcdctlAccess returns the etcdctl options with which an operator reaches a member the way this
// command does. If auth is enabled and the command has neither a user nor a certificate, the
// operator has to log in as root.
func EtcdctlAccess(s settings.Settings, endpoint string, authEnabled bool) etcdctl.Access {
	a := etcdctl.Access{Endpoint: endpoint, User: s.Credentials.User, ByVariables: s.IssuesCertificates()}
	a.Program = etcdbin.Etcdctl(etcdbin.Installed(sysroot.Path(etcdbin.Dir)))
	if !strings.HasPrefix(endpoint, "http://") {
		a.CA = s.Client.CA
		a.Cert = s.Client.Cert
		a.Key = s.Client.Key
	}
	if authEnabled && a.User == "" && a.Cert == "" {
		a.User = "root"
	}
	return a
}
