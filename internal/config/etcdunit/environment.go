package etcdunit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
)

// DropUntrustedEnv protects a process that runs as root in a service from variables that another user could have set,
// because variables determine what the process runs, reads and writes. Such a variable of elastic-etcd is an error, and
// most others are dropped. DropUntrustedEnv returns the variables that remain, and makes them the environment of the
// process.
//
// systemd passes on the EnvironmentFile= files of a unit, even those that the unit's user can
// write. Reading such a file now would prove nothing, because it may have changed since this
// process started.
func DropUntrustedEnv(ctx context.Context, env environ.Vars) (environ.Vars, error) {
	if os.Geteuid() != 0 || !systemdRuns() || !inService() {
		return env, nil
	}

	unit, err := ownUnit(ctx)
	if err != nil {
		return env, exit.NotNow(fmt.Errorf("cannot find out from systemd who can set the environment of this process: %w", err))
	}

	unsafeFiles := unit.Strangers()
	if len(unsafeFiles) == 0 {
		return restoreNoProxy(ctx, env, unit), nil
	}

	trusted := unit.Trusted()
	if err := rejectUntrusted(env, trusted, unsafeFiles); err != nil {
		return env, err
	}

	env = trustedOnly(env, trusted)
	replaceEnviron(env)
	return restoreNoProxy(ctx, env, unit), nil
}

// systemdRuns reports whether the host was booted with systemd, as sd_booted(3) does.
func systemdRuns() bool {
	_, err := os.Lstat(sysroot.Path(generator.RuntimeDir))
	return err == nil
}

// inService reports whether this process may be in the cgroup of a service. If it is not, there is
// no need to ask systemd.
func inService() bool {
	groups, err := boundedfile.Read("/proc/self/cgroup")
	return err != nil || strings.Contains(string(groups)+"\n", ".service\n") || strings.Contains(string(groups), ".service/")
}

// ownUnit returns the unit that this process runs in, or the zero Unit if there is none.
func ownUnit(ctx context.Context) (generator.Unit, error) {
	m, err := generator.Connect(ctx)
	if err != nil {
		return generator.Unit{}, err
	}
	defer m.Close()

	unit, err := m.UnitOf(ctx, os.Getpid())
	if err != nil || unit == nil {
		return generator.Unit{}, err
	}
	return *unit, nil
}

// rejectUntrusted returns an error if env has a variable of elastic-etcd whose value root did not
// write. unsafeFiles has an error for each file of the unit that another user can change.
func rejectUntrusted(env environ.Vars, trusted map[string]string, unsafeFiles []error) error {
	var names []string
	for _, kv := range env {
		name, value, _ := strings.Cut(kv, "=")
		want, written := trusted[name]
		setByRoot := written && want == value
		if strings.HasPrefix(name, environ.Prefix) && !setByRoot {
			names = append(names, name)
		}
	}

	if len(names) == 0 {
		return nil
	}

	slices.Sort(names)
	return exit.Refused(fmt.Errorf("%s refused: a user other than root may have set it: %s, or set the variable in /etc/elastic-etcd/elastic-etcd.conf",
		strings.Join(slices.Compact(names), ", "), remedies(unsafeFiles)))
}

// remedies lists what is wrong with each file, and how to fix it.
func remedies(unsafeFiles []error) string {
	var texts []string
	for _, err := range unsafeFiles {
		text := err.Error()
		if c, ok := errors.AsType[*boundedfile.Changeable](err); ok {
			text += ": " + c.Mend
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, "; ")
}

// trustedOnly returns the environment for this process and its children: the variables that root
// wrote, and safe values for PATH and NOTIFY_SOCKET. ETCD_* is kept so that it can be checked for conflicts with the
// settings that elastic-etcd passes to etcd.
func trustedOnly(env environ.Vars, trusted map[string]string) environ.Vars {
	all := map[string]string{"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	maps.Copy(all, trusted)
	for _, kv := range env {
		name, value, _ := strings.Cut(kv, "=")
		switch {
		case name == "NOTIFY_SOCKET":
			all[name] = "/run/systemd/notify"
		case name == "JOURNAL_STREAM", strings.HasPrefix(name, "ETCD_"):
			all[name] = value
		}
	}

	var kept environ.Vars
	for _, name := range slices.Sorted(maps.Keys(all)) {
		kept = append(kept, name+"="+all[name])
	}

	return kept
}

// replaceEnviron replaces the environment of the process, because libraries read it directly.
func replaceEnviron(env environ.Vars) {
	os.Clearenv()
	for _, kv := range env {
		name, value, _ := strings.Cut(kv, "=")
		_ = os.Setenv(name, value)
	}
}
