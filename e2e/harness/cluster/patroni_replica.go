package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// StartReplica starts a second node in the cluster of a Patroni. It has the same etcd settings, so it uses
// the same files.
func (l *Lab) StartReplica(modules string, of *Patroni) *Patroni {
	l.t.Helper()
	return l.startPatroni(PatroniNode{Name: "second", Modules: modules}, func(string) string { return of.etcd })
}

// Dir returns the directory with patroni.yml.
func (p *Patroni) Dir() string { return p.dir }

// Addr returns the IP address of the node.
func (p *Patroni) Addr() string { return p.addr }

// TryQuery returns the result of a query, with | between the columns.
func (p *Patroni) TryQuery(ctx context.Context, query string) (string, error) {
	said, err := exec.CommandContext(ctx, filepath.Join(postgresDir(), "psql"), "--no-psqlrc", "--host="+p.dir, "--username=postgres",
		"--tuples-only", "--no-align", "--command="+query).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("psql: %w: %s", err, said)
	}
	return strings.TrimSpace(string(said)), nil
}

// TryBesidePatroni runs a shell command in Patroni's network. Its patronictl is of the node's release.
func (l *Lab) TryBesidePatroni(p *Patroni, line string) (string, error) {
	args := slices.Concat(l.PatroniWrapper, []string{"sh", "-ec", line})
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = environment([]string{"HOME=" + p.dir, "PYTHONPATH=" + p.dir, "PATH=" + os.Getenv("PATH")})
	said, err := cmd.CombinedOutput()
	if err != nil {
		err = errors.Join(err, errors.New(string(said)))
	}
	return string(said), err
}
