package setup

// A first line of setup may have had a wrong list or a wrong secret. As long as this host has taken
// part in no cluster, the corrected line replaces what the first one has left.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// listedURLs returns the peer URLs of --hosts or --initial-cluster, nil without such a list.
func listedURLs(ctx context.Context, s settings.Settings) []string {
	for _, source := range s.Sources.Hints {
		if list, static := source.(*discovery.Static); static {
			return list.Hint(ctx).PeerURLs
		}
	}
	return nil
}

// foundedOtherwise reports whether the data of a founder has another token, other founders or
// another address of this host than the settings. token and listed are empty if the settings have none.
func foundedOtherwise(d joiner.Disk, token string, listed, own []string) bool {
	if token != "" { // its registrations are final, so only another token gives other founders
		return d.Record != nil && d.Record.Token != token
	}
	var founders []string
	for _, m := range d.Members {
		if m.ID == d.MemberID && !sameSet(m.PeerURLs, own) {
			return true
		}
		founders = append(founders, m.PeerURLs...)
	}
	return len(listed) > 0 && !sameSet(founders, listed)
}

func sameSet(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// giveUp returns the command after which setup treats the host of a member as a new one.
func (r *run) giveUp(p joiner.Policy) string {
	var records []string
	for _, path := range datadir.FounderFiles(p.DataDir) {
		records = append(records, format.ShellWord(path))
	}
	return fmt.Sprintf("systemctl stop %s && %s && rm -f %s", format.ShellWord(r.unit), p.MoveAway("old-"+stamp()), strings.Join(records, " "))
}

func stamp() string { return time.Now().UTC().Format("20060102T150405Z") }

// checkReplaceable refuses another secret on a host whose data may be needed by a cluster.
func (r *run) checkReplaceable(d data, p joiner.Policy) error {
	if r.otherSecret == nil || !d.member || d.unformed || d.missedRotation {
		return nil
	}
	return exit.Refused(fmt.Errorf(`this host is a member of a cluster with another secret, that in %s, and with this one it would lose its cluster: give the other hosts that secret, or see "Rotate the secret" in the manual; to give up the data of this host instead, because its secret was the wrong one, run: %s`,
		SecretPath, r.giveUp(p)))
}

// correct stops etcd, and moves away the data and the secret that this run replaces. If the cluster
// has formed in the meantime, both stay.
func (r *run) correct(ctx context.Context, d data) error {
	if !d.outdated && r.otherSecret == nil {
		return nil
	}
	if !r.DryRun && !d.packaged { // archive stops that one
		if err := r.systemd.StopAndWait(ctx, r.unit); err != nil {
			return exit.Unexpected(err)
		}
		if err := stillUnformed(d); err != nil && !d.missedRotation {
			return exit.Refused(fmt.Errorf("the data in %q stays, because %w; %s is stopped, and systemctl start %[3]s starts it again", d.dir, err, format.ShellWord(r.unit)))
		}
	}
	if err := r.archiveUnformed(d); err != nil {
		return err
	}
	return r.archiveSecret(d.certs)
}

func stillUnformed(d data) error {
	disk, err := datadir.Read(d.dir, d.walDir)
	if err != nil || !statedir.SpendsNewMark(disk) {
		return err
	}
	return datadir.Unformed(d.dir, d.walDir)
}

func (r *run) archiveUnformed(d data) error {
	if !d.outdated {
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
		r.record(ArchiveUnformed, path)
	}
	return nil
}

// archiveSecret makes way for another secret. The certificates go first, because they would refuse
// it. The data can stay, because nothing in it depends on the secret.
func (r *run) archiveSecret(certs membercerts.Dir) error {
	if r.otherSecret == nil {
		return nil
	}
	archive := SecretPath + ".replaced-" + stamp()
	r.Secret = r.otherSecret
	r.record(ArchiveSecret, archive)
	if r.DryRun {
		return nil
	}
	if err := removeCertificates(certs); err != nil {
		return exit.WriteFailed(err)
	}
	if err := os.Rename(r.path(SecretPath), r.path(archive)); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}

func removeCertificates(dir membercerts.Dir) error {
	if dir == "" {
		return nil
	}
	for _, file := range []string{membercerts.MemberFile, membercerts.AdminFile, membercerts.CAFile} {
		if err := os.Remove(dir.Path(file)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
