package target

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
)

// DropUntrustedEnv makes sure that a process of root obeys only variables that root has written,
// since they say what it runs, reads and writes. It returns the variables that remain.
//
// systemd passes on the EnvironmentFile= files of a unit, even those that the user of
// the unit can write. Reading them now proves nothing: they may have changed since this
// process started.
func DropUntrustedEnv(ctx context.Context, env environ.Vars) (environ.Vars, error) {
	if os.Geteuid() != 0 || !systemdRuns() || !inService() {
		return env, nil
	}
	unit, err := ownUnit(ctx)
	if err != nil {
		return env, exit.NotNow(fmt.Errorf("systemd does not say who can write the variables of this process: %w", err))
	}
	strangers := unit.Strangers()
	if len(strangers) == 0 {
		return env, nil
	}
	trusted := unit.Trusted()
	if err := rejectUntrusted(env, trusted, strangers); err != nil {
		return env, err
	}
	env = trustedOnly(env, trusted)
	replaceEnviron(env)
	return env, nil
}

// systemdRuns reports what sd_booted(3) does.
func systemdRuns() bool {
	_, err := os.Lstat("/run/systemd/system")
	return err == nil
}

// inService reports whether this process is in the cgroup of a service. If not, systemd
// need not be asked.
func inService() bool {
	groups, err := boundedfile.Read("/proc/self/cgroup")
	return err != nil || strings.Contains(string(groups)+"\n", ".service\n") || strings.Contains(string(groups), ".service/")
}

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

// rejectUntrusted refuses variables of elastic-etcd that root did not write.
func rejectUntrusted(env environ.Vars, trusted map[string]string, strangers []error) error {
	var names []string
	for _, kv := range env {
		name, value, _ := strings.Cut(kv, "=")
		if word, written := trusted[name]; strings.HasPrefix(name, environ.Prefix) && (!written || word != value) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return exit.Refused(fmt.Errorf("%s refused: a user other than root may have set it: %s, or set it in /etc/elastic-etcd/elastic-etcd.conf",
		strings.Join(slices.Compact(names), ", "), remedies(strangers)))

}

// remedies lists what is wrong with each file, and how to fix it.
func remedies(strangers []error) string {
	var texts []string
	for _, err := range strangers {
		text := err.Error()
		if c := (*boundedfile.Changeable)(nil); errors.As(err, &c) {
			text += ": " + c.Mend
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, "; ")
}

// trustedOnly returns the variables that root wrote, for this process and its children.
// ETCD_* is kept, but not obeyed: it is checked for conflicts with the output.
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

// replaceEnviron changes the environment of the process, which libraries read.
func replaceEnviron(env environ.Vars) {
	os.Clearenv()
	for _, kv := range env {
		name, value, _ := strings.Cut(kv, "=")
		_ = os.Setenv(name, value)
	}
}
