package patroni

import (
	"context"
	"os/exec"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/sys/program"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// InstalledVersion returns the version of the patroni in PATH, or "" if it is unknown. Root does not run a program that
// another user could replace.
func InstalledVersion(ctx context.Context) string {
	file, err := exec.LookPath("patroni")
	if err != nil {
		return ""
	}
	if file, err = program.Trusted("patroni-version", file); err != nil {
		return ""
	}
	out, _ := program.Output(ctx, 5*time.Second, nil, file, "--version") // a failure prints no version
	if v, ok := parseVersion(strings.TrimPrefix(out, "patroni ")); ok {
		return v.String()
	}
	return ""
}

// PossibleUnits returns the services, without their suffix, that may start Patroni with a configuration.
func PossibleUnits(file string) (units []string) {
	for _, in := range instances("") {
		if in.isRunning {
			units = append(units, in.unit)
		}
	}
	return append(units, "patroni", "percona-patroni", "patroni@"+stem(file))
}

// HowToCheck returns the advice to run client check. It names Patroni's configuration if this host has only one.
func HowToCheck(root string) advice.Advice {
	files := map[string]bool{}
	for _, in := range instances(root) {
		files[in.file] = true
	}
	const when = "once these settings are in Patroni's configuration, "
	for file := range files {
		if len(files) == 1 && file != "" {
			return advice.Of("%srun: `elastic-etcd client check %s`", when, advice.Shell(shellWord(file)))
		}
	}
	return advice.Of("%srun on its host, with that configuration as %s: `elastic-etcd client check %s`",
		when, anyFile, anyFile).On(advice.ThoseHosts)
}
