package startcheck

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
)

// Of describes the etcd that a unit starts with these settings. If there is no unit, u is the zero Unit, and conf
// holds the settings from the environment or from a configuration file.
func Of(u generator.Unit, conf etcdconf.Config) Etcd {
	e := Etcd{settings: settingsOf(conf), fromFile: conf.File != "", mayBeIncomplete: !conf.IsComplete(), clashing: conf.Clashes()}
	if conf.Launch == etcdconf.NoUnit {
		return e
	}
	e.process = process{
		Execution: u.Execution,
		dir:       conf.Dir(),
		command:   u.Command,
		program:   conf.ExecutedProgram(),
		files:     append([]string{u.File}, u.DropIns...),
	}
	e.process.etcd, e.process.startPre, e.process.switchesUser = conf.Program(), u.Execution.Before, conf.User.Name != u.User
	program := filepath.Base(u.Command[0])
	e.hasUnknownWrapper = !conf.IsFullyAnalyzed()
	switch {
	case conf.Launch == etcdconf.Container:
		e.inContainer, e.process.OwnRoot, e.process.OwnNetwork = true, true, true
	case conf.Launch != etcdconf.Script && !strings.HasPrefix(program, "etcd") && !slices.Contains(launchers, program):
		e.hasUnknownWrapper = true
	}
	wrapped := conf.Launch == etcdconf.Script || e.inContainer
	if wrapped && !slices.Contains(engines, program) && !onlyStartsEtcd(u.Command[0]) {
		e.process.Before = append(slices.Clip(e.process.Before), u.Command[:1])
	}
	e.process.Privileged = e.process.Privileged || conf.HasPrivilegedCommand()
	if !e.process.Privileged && !e.process.OwnRoot {
		user := conf.User
		if user.Dynamic {
			user.Name = cmp.Or(user.Name, strings.TrimSuffix(u.Name, ".service"))
		}
		e.process.user = &user
	}
	return e
}

// replacedFlags matches the settings that elastic-etcd overrides or removes when it decides how etcd starts.
var replacedFlags = regexp.MustCompile(`^(name|data-dir|wal-dir|config-file|initial-advertise-peer-urls|initial-cluster.*|discovery.*|` +
	`force-new-cluster|proxy)$`)

func settingsOf(conf etcdconf.Config) map[string]setting {
	// Package etcdconf misreads "--quota-backend-bytes -1" as two boolean flags.
	misread := slices.ContainsFunc(conf.Flags(), func(flag string) bool { return !flagName.MatchString(flag) })
	all := map[string]setting{}
	for _, flag := range conf.Flags() {
		v, _ := conf.Lookup(flag)
		mayBeMisread := misread && v.From == etcdconf.Flag && v.Text == "true"
		opaque := replacedFlags.MatchString(flag) || v.From == etcdconf.Derived || mayBeMisread
		all[flag] = setting{Value: v, onHost: conf.OnHost(flag), isValueUnknown: opaque}
	}
	return all
}

// launchers are programs that start etcd without changing the files and addresses that it sees.
var launchers = strings.Fields("bash chrt dash env ionice nice numactl runuser setpriv sh sudo taskset")

// harmlessLine matches a line of a script that changes no file.
var harmlessLine = regexp.MustCompile(`^\s*(#.*|(set|export|cd|source|\.)\s[^;&|>]*|\w+=[^;&|>]*)?$`)

// onlyStartsEtcd reports whether a program does nothing but start etcd. That is true of a script with a single
// command, and of an etcd binary with a name such as etcd-v3.6.
func onlyStartsEtcd(program string) bool {
	text, err := boundedfile.Read(program)
	if err != nil { // too large for a script
		return strings.HasPrefix(filepath.Base(program), "etcd")
	}
	lines := slices.DeleteFunc(strings.Split(strings.ReplaceAll(string(text), "\\\n", " "), "\n"), harmlessLine.MatchString)
	return len(lines) == 1 && !strings.ContainsAny(lines[0], ";&")
}
