package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/sys/program"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Etcd is an etcd binary of this host.
type Etcd struct {
	Path  string
	Minor joiner.Version
}

// FindEtcds returns the etcd of --etcd-binary or, if that is empty, those of the packages and the one in PATH.
func FindEtcds(ctx context.Context, binary string, installed []etcdbin.Package) (all []Etcd, err error) {
	own, err := probeEtcd(ctx, cmp.Or(binary, "etcd"))
	if binary != "" {
		return []Etcd{own}, err
	}
	for _, p := range installed {
		all = append(all, Etcd{p.Etcd, p.Minor})
	}
	switch {
	case err == nil:
		return append(all, own), nil
	case len(all) > 0:
		return all, nil
	case errors.Is(err, exec.ErrNotFound):
		return nil, exit.Refused(errors.New("there is no etcd in PATH, but --restore needs one: " +
			"install the package of your cluster's version, such as elastic-etcd-etcd-3.7, or give --etcd-binary=FILE"))
	}
	return nil, err
}

func probeEtcd(ctx context.Context, binary string) (none Etcd, err error) {
	path, err := program.Trusted("--etcd-binary", binary)
	if err != nil {
		return none, err
	}
	if path, err = filepath.Abs(path); err != nil { // etcd runs in another directory
		return none, exit.Unexpected(err)
	}
	release, err := etcdapi.LocalVersion(ctx, path)
	if err != nil {
		return none, exit.Refused(fmt.Errorf("--etcd-binary: %w", err))
	}
	return Etcd{path, release.Version}, nil
}

// chooseEtcd returns the oldest etcd that can read data of the given version. There must be at least one to choose from.
func chooseEtcd(all []Etcd, data joiner.Version) (Etcd, error) {
	all = slices.SortedStableFunc(slices.Values(all), func(a, b Etcd) int { return compare(a.Minor, b.Minor) })
	for _, e := range all {
		if compare(e.Minor, data) >= 0 {
			return e, nil
		}
	}
	newest := all[len(all)-1]
	return Etcd{}, exit.Refused(fmt.Errorf("etcd %s (%s) is too old for a snapshot from etcd %s: install etcd %[3]s, or give it as --etcd-binary=FILE",
		newest.Minor, newest.Path, data))
}

func compare(a, b joiner.Version) int {
	return cmp.Or(cmp.Compare(a.Major, b.Major), cmp.Compare(a.Minor, b.Minor))
}
