package setup

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// The first run of setup may have been given the wrong hosts or the wrong secret. As long as this host has never been
// part of a working cluster, running setup again with the right flags replaces what the first run left behind.

// listedURLs returns the peer URLs from --hosts or --initial-cluster, or nil if neither is set.
func listedURLs(ctx context.Context, sources settings.Sources) []string {
	for _, source := range sources.Hints {
		if list, static := source.(*discovery.Static); static {
			return list.Hint(ctx).PeerURLs
		}
	}
	return nil
}

// bootstrapDiffers reports whether an initial member's data was created with a different token, different initial
// members or a different address of this host than the settings now specify. listed holds the peer URLs of the initial
// members, and own those of this host. The parameters token and listed are empty if the settings do not specify them.
func bootstrapDiffers(d joiner.Disk, token string, listed, own []string) bool {
	if token != "" { // a token's initial members never change, so comparing the tokens is enough
		return d.Record != nil && d.Record.Token != token
	}
	var initialURLs []string
	for _, m := range d.Members {
		if m.ID == d.MemberID && !sameSet(m.PeerURLs, own) {
			return true
		}
		initialURLs = append(initialURLs, m.PeerURLs...)
	}
	return len(listed) > 0 && !sameSet(initialURLs, listed)
}

func sameSet(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// abandonCommand returns a shell command that moves this member's data aside, so that setup treats the host as new.
func abandonCommand(unit string, p joiner.Policy, start statedir.StartFile) string {
	var records []string
	for _, path := range datadir.InitialMemberFiles(p.DataDir) {
		records = append(records, format.ShellWord(path))
	}
	if start != "" { // it would forbid a start in another directory
		records = append(records, format.ShellWord(string(start)))
	}
	return fmt.Sprintf("systemctl stop %s && %s && rm -f %s", format.ShellWord(unit), p.MoveAway("old-"+stamp()), strings.Join(records, " "))
}

func stamp() string { return time.Now().UTC().Format("20060102T150405Z") }

// checkReplaceable refuses to replace the secret on a host whose data a cluster may still need.
func (r *run) checkReplaceable(d data, s settings.Settings) error {
	if r.secrets.other == nil || !d.isMember || d.isUnformed || d.missedRotation {
		return nil
	}
	return exit.Refused(advice.Errorf("this host is a member of a cluster with another secret (the one in %s), "+
		"and would lose contact with that cluster if the secret were replaced: "+
		"give the installed secret to the other hosts, or see \"Rotate the secret\" in the manual. "+
		"If the installed secret is the wrong one, and you want to abandon the data of this host, run: `%s`",
		SecretPath, advice.Shell(abandonCommand(r.unit, s.Policy, s.StartFile()))))
}

// replaceEarlierSetup stops etcd, and moves aside the data and the secret of an earlier run, if this run replaces them. If the
// cluster has elected a leader in the meantime, both are left in place.
func (r *run) replaceEarlierSetup(ctx context.Context, d data) error {
	if !d.isOutdated && r.secrets.other == nil {
		return nil
	}

	if !r.DryRun && !d.isFromPackage { // an etcd that the distribution's package started is stopped later, by archivePackagedCluster
		if err := r.systemd.StopAndWait(ctx, r.unit); err != nil {
			return exit.Unexpected(err)
		}
		if err := checkStillUnformed(d); err != nil && !d.missedRotation {
			return exit.Refused(advice.Errorf("the data in %q was left in place, because %w; %s is stopped now. "+
				"To start it again, run: `systemctl start %s`", d.dir, err, format.ShellWord(r.unit), r.unit))
		}
	}

	if err := r.archiveUnformed(d); err != nil {
		return err
	}

	return r.secrets.archive(d.certs, r.DryRun, &r.report)
}

func checkStillUnformed(d data) error {
	disk, err := datadir.Read(d.dir, d.walDir)
	if err != nil || !statedir.SpendsBootstrapPermit(disk) {
		return err
	}
	return datadir.ErrFormed
}

func (r *run) archiveUnformed(d data) error {
	if !d.isOutdated {
		return nil
	}

	archives := []string{d.dir}
	if !r.DryRun {
		var err error
		if archives, err = datadir.ArchiveUnformed(d.dir, d.walDir, time.Now()); err != nil {
			return exit.Refused(err)
		}
	}

	for _, path := range archives {
		r.report.recordChange(ArchiveUnformed, path)
	}

	return nil
}

// archive moves the installed secret aside so that another can be installed. It deletes the certificates first,
// because a start would reject a secret that did not sign them. etcd's data can stay, because nothing in it depends on
// the secret.
func (s *secrets) archive(certs membercerts.Dir, dryRun bool, report *Report) error {
	if s.other == nil {
		return nil
	}

	archive := SecretPath + ".replaced-" + stamp()
	s.given = s.other
	report.recordChange(ArchiveSecret, archive)
	if dryRun {
		return nil
	}

	if err := removeCertificates(certs); err != nil {
		return exit.WriteFailed(err)
	}

	if err := atomicfile.Rename(filepath.Join(s.root, SecretPath), filepath.Join(s.root, archive)); err != nil {
		return exit.WriteFailed(err)
	}

	return nil
}

func removeCertificates(dir membercerts.Dir) error {
	if dir == "" {
		return nil
	}
	for _, file := range []string{membercerts.MemberFile, membercerts.AdminFile, membercerts.CAFile} {
		if err := atomicfile.Remove(dir.Path(file)); err != nil {
			return err
		}
	}
	return nil
}
