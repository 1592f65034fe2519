package adopt

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// runningUnit returns the unit with the given name. If name is empty, it returns the only unit that runs an etcd.
func runningUnit(ctx context.Context, name string) (*etcdunit.Target, error) {
	if !generator.Booted() {
		return nil, exit.Refused(errors.New(`adopt configures a systemd unit, but systemd does not run this host: see "Adopt a running cluster" in the manual`))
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
		return nil, exit.NotNow(advice.Errorf("%s is not running, "+
			"and adopt needs a running member to learn about the cluster: run `systemctl start %s`", name, name))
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

	if len(units) == 0 { // the unit may start etcd through a script
		for _, p := range etcdProcesses(ctx, m) {
			units = append(units, p.unit)
		}
		slices.Sort(units)
		units = slices.Compact(units)
	}

	switch len(units) {
	case 0:
		return "", exit.NotNow(errors.New("no unit of this host runs an etcd, " +
			"and adopt needs a running member to learn about the cluster: start etcd, or pass --unit=UNIT"))
	case 1:
		return units[0], nil
	}

	return "", exit.Usagef("several units run an etcd, but a host can have only one configuration: pass --unit=%s", strings.Join(units, " or --unit="))
}

// process is an etcd that runs in a service.
type process struct {
	unit    string
	program string // empty if the binary is not a file on this host, as in a container
}

// etcdProcesses returns the etcd processes that run in services. It skips any process that it cannot inspect.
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
