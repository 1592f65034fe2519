package life

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// patroni is a real Patroni with a primary, in the network of the workstation.
type patroni struct {
	*cluster.Patroni
	lab     *cluster.Lab
	section string // etcd's part of its configuration
	primary string // PostgreSQL's start time and timeline, which a demotion changes
}

func (l *life) startPatroni() {
	p := &patroni{lab: cluster.New(l.T)}
	l.patroni = p
	p.lab.PatroniWrapper = l.workstation.InNetwork()
	p.lab.RaiseCPUShare()
	p.Patroni = p.lab.StartPatroniWith(cluster.CurrentPatroni, func(dir string) string {
		p.section = l.writePatroniFiles(dir)
		return p.section
	})
	l.awaitPrimary()

	// Twice Patroni's defaults, because it demotes its primary if etcd is slow, whatever the cause.
	_, err := p.lab.TryBesidePatroni(p.Patroni, "patronictl -c "+p.Dir()+"/patroni.yml edit-config --force --set ttl=60 --set retry_timeout=20 test")
	l.must(err)
	p.primary = l.awaitPrimary()
}

// writePatroniFiles writes the applications' certificates, and returns the section of patroni.yml for the current members.
func (l *life) writePatroniFiles(dir string) (section string) {
	hosts := addresses(l.members, ":2379")
	if l.kind.hasV2 {
		return fmt.Sprintf("etcd: {hosts: %q}", hosts)
	}

	for name, content := range l.app.files {
		l.must(os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	return fmt.Sprintf("etcd3: {hosts: %q, username: %q, password: %q, protocol: https, cacert: %s/ca.pem, cert: %[4]s/client.pem, key: %[4]s/client-key.pem}",
		hosts, l.app.user, l.app.password, dir)
}

func (l *life) reloadPatroni() {
	p := l.patroni
	section := l.writePatroniFiles(p.Dir())
	p.lab.ReloadPatroni(p.Patroni, p.section, section)
	p.section = section
}

// awaitPrimary waits until Patroni has renewed its leader key twice, and PostgreSQL accepts a write. It returns
// PostgreSQL's start time and timeline.
func (l *life) awaitPrimary() (primary string) {
	l.Helper()
	p := l.patroni
	renewals := func() int { return strings.Count(p.Log(), "the leader with the lock") }
	want := renewals() + 2

	l.await("Patroni to have a primary", func(ctx context.Context) (err error) {
		if renewals() < want {
			return errors.New("it has not renewed its leader key")
		}
		if err := p.TryWrite(ctx); err != nil {
			return err
		}
		primary, err = p.TryQuery(ctx, "select pg_postmaster_start_time(), left(pg_walfile_name(pg_current_wal_lsn()), 8)")
		return err
	})
	return primary
}

func (l *life) checkPatroni(after step) {
	primary := l.awaitPrimary()
	if primary != l.patroni.primary && !after.isOutage {
		l.Errorf("PostgreSQL's start time and timeline = %s, want %s. Patroni's log:\n%s", primary, l.patroni.primary, l.patroni.Log())
	}
	l.patroni.primary = primary
}
