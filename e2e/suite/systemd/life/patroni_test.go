package life

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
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
	p.Patroni = p.lab.StartPatroniWith(cluster.CurrentPatroni, func(dir string) string {
		p.section = l.writePatroniFiles(dir)
		return p.section
	})

	l.awaitPrimary()

	// Twice the default retry_timeout, because Patroni demotes its primary if etcd is slow, whatever the cause. The ttl is
	// the lowest that allows this, because leave may wait for a multiple of it.
	_, err := p.lab.TryBesidePatroni(p.Patroni, "patronictl -c "+p.Dir()+"/patroni.yml edit-config --force --set ttl=42 --set retry_timeout=20 test")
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

// hostUsedByPatroni returns the member to which Patroni has the most connections.
func (l *life) hostUsedByPatroni() (used *host) {
	l.await("Patroni to connect to a member", func(ctx context.Context) error {
		most := 0
		for _, h := range l.members {
			args := append(l.workstation.InNetwork(), "ss", "--tcp", "--numeric", "--processes", "dst", addresses([]*host{h}, ":2379"))
			out, err := exec.CommandContext(ctx, args[0], args[1:]...).Output()
			if err != nil {
				return err
			}
			if n := strings.Count(string(out), `"python3"`); n > most {
				used, most = h, n
			}
		}

		if used == nil {
			return errors.New("it has no connection")
		}

		return nil
	})

	return used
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
