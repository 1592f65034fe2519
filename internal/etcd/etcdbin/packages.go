package etcdbin

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// Packages holds what Choose needs to select one of several etcd binaries for a unit.
type Packages struct {
	Host
	DataDir          string
	Own              Program        // the unit's own program
	Binary           string         // --etcd-binary
	RequestedVersion joiner.Version // --etcd-version
}

// Choose sets Binary to the etcd that is compatible with these versions. The parameter restore is the version of a
// snapshot that this host restores, or zero. If Packages is nil, Choose does nothing.
func (s *Source) Choose(ctx context.Context, v joiner.Versions, restore joiner.Version) {
	p := s.Packages
	if p == nil {
		return
	}
	f := Facts{
		Versions:         v,
		Installed:        p.Installed(),
		Binary:           p.Binary,
		RequestedVersion: p.RequestedVersion,
		Restore:          restore,
		HasOpenedData:    p.MayHaveOpenedData(p.DataDir),
	}
	if f.Record, _ = p.Read(); !f.Record.InUse {
		own, _ := p.Own.Release(ctx) // if its version is unknown, the unit keeps its own program
		f.OwnVersion = own.Version
	}
	chosen, err := p.choose(ctx, f)
	s.Given, s.Version, s.Binary, s.Unit = false, joiner.Release{}, chosen.Etcd, ""
	s.Chosen, s.Lacks = chosen, nil
	if missing, is := errors.AsType[*MissingError](err); is {
		s.Given, s.Lacks = true, &joiner.Lack{Text: missing.Error(), Hint: missing.Hint()}
	} else if chosen.Etcd == "" {
		s.Given, s.Version, s.Binary, s.Unit = p.Own.Given, p.Own.Version, p.Own.Binary, p.Own.Unit
	}
}

// choose falls back to the distribution's etcd if no package is suitable, for example on a new host for an etcd 3.4
// cluster, or for a snapshot of such a cluster. It runs the distribution's etcd to get its version only in that
// case, because that would otherwise delay every start.
func (p *Packages) choose(ctx context.Context, f Facts) (Package, error) {
	chosen, missing := Choose(f)
	if missing == nil && !f.IsFallback(chosen) {
		return chosen, nil
	}
	for _, path := range p.SystemEtcds {
		if !isEtcd(path) { // a script might ignore --version, and start etcd
			continue
		}
		if release, err := etcdapi.LocalVersion(ctx, path); err == nil {
			f.Installed = append(f.Installed, Package{Minor: release.Version, Etcd: path})
		}
	}
	if other, err := Choose(f); err == nil {
		return other, nil
	}
	return chosen, missing
}

// Offers reports whether a minor version is available to Choose, either as a package or as the unit's own program.
func (s Source) Offers(ctx context.Context, minor joiner.Version) bool {
	p := s.Packages
	if p == nil {
		return false
	}
	if _, found := Find(p.Installed(), minor); found || p.InUse() {
		return found
	}
	own, _ := p.Own.Release(ctx) // zero if it is unknown
	return own.Version == minor
}

// Lack returns why the host has no etcd to start, or nil. The parameter found is the version that Binary reports.
func (s Source) Lack(found joiner.Version) *joiner.Lack {
	if want := s.Chosen.Minor; want.Known() && found.Known() && found != want {
		return &joiner.Lack{
			Text: fmt.Sprintf("%s is etcd %s, not %s", s.Chosen.Etcd, found, want),
			Hint: "remove that file, and install the package " + PackageName(want),
		}
	}
	return s.Lacks
}

// RecordStart records that the unit starts the chosen etcd, which has this version.
func (s Source) RecordStart(version joiner.Version) error {
	if s.Packages == nil {
		return nil
	}
	started := s.Chosen
	started.Minor = cmp.Or(started.Minor, version) // with --etcd-binary, Chosen has no minor version
	return s.Packages.RecordStart(started, s.Packages.DataDir)
}
