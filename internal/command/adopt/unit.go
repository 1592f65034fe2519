package adopt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Unit returns the unit with this name, or for "" the only one that runs an etcd.
func Unit(ctx context.Context, name string) (*etcdunit.Target, error) {
	if !generator.Booted() {
		return nil, exit.Refused(errors.New(`adopt configures a unit of systemd, and systemd does not run this host: see "Adopt a running cluster" in the manual`))
	}
	if name == "" {
		var err error
		if name, err = findUnit(ctx); err != nil {
			return nil, err
		}
	}
	t, err := etcdunit.Named(ctx, name)
	if err == nil && !t.Unit.Up {
		t.Close()
		return nil, exit.NotNow(fmt.Errorf("%s does not run, and adopt learns the cluster from a running member: run systemctl start %s", name, format.ShellWord(name)))
	}
	return t, err
}

func findUnit(ctx context.Context) (string, error) {
	m, err := generator.Connect(ctx)
	if err != nil {
		return "", exit.Unexpected(err)
	}
	defer m.Close()
	units, err := m.RunningEtcds(ctx)
	if err != nil {
		return "", exit.Unexpected(err)
	}
	if len(units) == 0 { // a script may hide etcd
		for _, p := range etcdProcesses(ctx, m) {
			units = append(units, p.unit)
		}
		slices.Sort(units)
		units = slices.Compact(units)
	}
	switch len(units) {
	case 0:
		return "", exit.NotNow(errors.New("no unit of this host runs an etcd, and adopt learns the cluster from a running member: start etcd, or give --unit=UNIT"))
	case 1:
		return units[0], nil
	}
	return "", exit.Usagef("several units run an etcd, and a host has one configuration: give --unit=%s", strings.Join(units, " or --unit="))
}

// process is an etcd that runs in a service.
type process struct {
	unit    string
	program string // empty if this host has no such file, as for a container
}

// etcdProcesses returns the etcds that run in services. It skips those that it cannot ask about.
func etcdProcesses(ctx context.Context, m etcdunit.Manager) []process {
	var all []process
	links, _ := filepath.Glob("/proc/[0-9]*/exe")
	for _, link := range links {
		program, err := os.Readlink(link)
		if err != nil || filepath.Base(program) != "etcd" {
			continue
		}
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(link)))
		u, err := m.UnitOf(ctx, pid)
		if err != nil || u == nil {
			continue
		}
		if !sameFile(link, program) {
			program = ""
		}
		all = append(all, process{u.Name, program})
	}
	return all
}

func sameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}
