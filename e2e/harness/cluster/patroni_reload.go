package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// ReloadPatroni replaces a text in Patroni's configuration, and does what systemctl reload does.
func (l *Lab) ReloadPatroni(p *Patroni, old, with string) {
	l.t.Helper()
	file := filepath.Join(p.dir, "patroni.yml")
	config, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, []byte(strings.Replace(string(config), old, with, 1)), 0o644)
	}
	if err == nil {
		err = syscall.Kill(p.Pid(), syscall.SIGHUP)
	}
	if err != nil {
		l.t.Fatalf("reload Patroni: %v", err)
	}
}

// SetPatroniHosts replaces the store in Patroni's configuration with an etcd3 section. It takes effect at the next start.
func (l *Lab) SetPatroniHosts(p *Patroni, hosts ...*Host) {
	l.t.Helper()
	p.etcd = l.etcdSection(false, hosts)
	if err := p.writeConfig(); err != nil {
		l.t.Fatalf("configure Patroni: %v", err)
	}
}

// RestartPatroni stops Patroni, and starts it again with additional environment variables.
func (l *Lab) RestartPatroni(p *Patroni, env ...string) {
	l.t.Helper()
	if err := p.TryStop(); err != nil {
		l.t.Fatalf("stop Patroni: %v", err)
	}
	cmd := p.command(l.PatroniWrapper)
	cmd.Env = append(cmd.Env, env...)
	started, err := l.startProcess("patroni", l.nextRun("patroni"), cmd)
	if err != nil {
		l.t.Fatalf("%v", err)
	}
	p.Process = started
}
