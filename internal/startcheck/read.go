package startcheck

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcdconf"
)

// Of returns the etcd that a unit starts with these settings. Without a unit, conf has what the
// environment or a configuration file shows, and u is the zero Unit.
func Of(u generator.Unit, conf etcdconf.Config) Etcd {
	e := Etcd{settings: settingsOf(conf), fromFile: conf.File != "", clashing: conf.Clashes()}
	switch conf.Launch {
	case etcdconf.NoUnit:
		e.partial = !e.fromFile
		return e
	case etcdconf.Container:
		e.partial, e.process.OwnRoot, e.process.OwnNetwork = true, true, true
		return e
	case etcdconf.Script:
		e.partial, e.unsure = !e.fromFile, !onlyExecs(u.Command[0])
	default:
		e.unsure = !plainCommand(u.Command)
	}
	e.process = process{Execution: u.Execution, dir: u.Path("."), command: u.Command}
	if !u.Execution.Privileged && !u.Execution.OwnRoot {
		user := conf.User
		if user.Dynamic {
			user.Name = cmp.Or(user.Name, strings.TrimSuffix(u.Name, ".service"))
		}
		e.process.user = &user
	}
	return e
}

// replaced matches the settings that a decision replaces or removes.
var replaced = regexp.MustCompile(`^(name|data-dir|wal-dir|config-file|initial-advertise-peer-urls|initial-cluster.*|discovery.*|force-new-cluster|proxy)$`)

func settingsOf(conf etcdconf.Config) map[string]setting {
	// In "--quota-backend-bytes -1", the model sees two switches.
	misread := slices.ContainsFunc(conf.Flags(), func(flag string) bool { return !flagName.MatchString(flag) })
	all := map[string]setting{}
	for _, flag := range conf.Flags() {
		v, _ := conf.Lookup(flag)
		all[flag] = setting{Value: v, opaque: replaced.MatchString(flag) || misread && v.From == etcdconf.Flag && v.Text == "true"}
	}
	return all
}

// launchers leave etcd's user, files and addresses as they are.
var launchers = strings.Fields("etcd etcd2 bash chrt dash env ionice nice numactl sh taskset")

// changesSettings matches a command that sets a variable of etcd, or computes an argument.
var changesSettings = regexp.MustCompile(`ETCD_\w+=|\benv\s+-|etcd2?\s.*(\$\(|\$\{\w+[^\w}]|[*~<>` + "`])")

// plainCommand reports whether etcd gets the settings that the unit shows.
func plainCommand(words []string) bool {
	name := filepath.Base(words[0])
	return strings.HasPrefix(name, "etcd") || slices.Contains(launchers, name) && !changesSettings.MatchString(strings.Join(words, " "))
}

var (
	idleLine = regexp.MustCompile(`^\s*(#.*|set\s.*)?$`)
	execLine = regexp.MustCompile(`^\s*(exec\s+)?(\S*/)?etcd\s*("\$@"|\$@)?\s*$`)
)

// onlyExecs reports whether a program is a script that does nothing but start etcd, or is etcd
// under a name such as etcd-v3.6.
func onlyExecs(program string) bool {
	text, err := boundedfile.Read(program)
	if err != nil { // too large for a script
		return strings.HasPrefix(filepath.Base(program), "etcd")
	}
	lines := slices.DeleteFunc(strings.Split(string(text), "\n"), idleLine.MatchString)
	return len(lines) == 1 && execLine.MatchString(lines[0])
}
