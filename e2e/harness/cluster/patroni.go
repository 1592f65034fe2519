package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// python is Debian's interpreter, which finds the modules of Debian's packages.
const python = "/usr/bin/python3"

// nobody is the user ID that runs PostgreSQL if the tests run as root, because PostgreSQL refuses to run as root.
const nobody = 65534

// CanRunPatroni returns what this machine lacks to run Patroni with PostgreSQL, or nil.
func CanRunPatroni() error {
	if postgresDir() == "" || exec.Command(python, "-c", "import patroni, etcd").Run() != nil {
		return errors.New("it needs Debian's packages patroni, python3-etcd and postgresql")
	}
	if _, err := exec.LookPath("setpriv"); err != nil && os.Geteuid() == 0 {
		return errors.New("root needs setpriv from util-linux, because PostgreSQL does not run as root")
	}
	_, err := patroniPackage(CurrentPatroni)
	return err
}

// postgresDir returns the directory of PostgreSQL's programs, "" if there is none.
func postgresDir() string {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	if len(found) == 0 {
		return ""
	}
	return filepath.Dir(found[len(found)-1])
}

// Patroni is a real Patroni with one PostgreSQL server. It keeps that server writable for as
// long as it holds the leader key in etcd.
type Patroni struct {
	*Process
	PatroniNode
	dir, addr string
	etcd      string // the etcd section of its configuration
}

// StartPatroni starts a Patroni that knows the hosts, and logs in as root if auth is on.
// modules selects the release, such as CurrentPatroni.
func (l *Lab) StartPatroni(modules string, hosts ...*Host) *Patroni {
	l.t.Helper()
	return l.StartPatroniNode(PatroniNode{Name: "first", Modules: modules}, hosts...)
}

// PatroniNode are the settings in which nodes differ. All but Name are optional.
type PatroniNode struct {
	Scope, Name, Modules string
	// Dynamic and Tags are the entries of a YAML mapping, with commas between them. Dynamic replaces the TTL of 20 s,
	// and overrides the other settings.
	Dynamic, Tags string
	// V2 gives the node a section etcd instead of etcd3.
	V2 bool
}

// StartPatroniNode is like StartPatroni, with more settings.
func (l *Lab) StartPatroniNode(node PatroniNode, hosts ...*Host) *Patroni {
	l.t.Helper()
	return l.startPatroni(node, func(string) string { return l.etcdSection(node.V2, hosts) })
}

func (l *Lab) etcdSection(v2 bool, hosts []*Host) string {
	section := "etcd3"
	if v2 {
		section = "etcd"
	}

	var endpoints []string
	for _, h := range hosts {
		endpoints = append(endpoints, fmt.Sprintf("%s:%d", h.Addr, clientPort))
	}

	login := ""
	if l.root != nil {
		login = fmt.Sprintf(", username: %q, password: %q", l.root.Name, l.root.Password)
	}

	return fmt.Sprintf("%s: {hosts: %q%s}", section, strings.Join(endpoints, ","), login)
}

// StartPatroni starts the one Patroni of a Net, at the port Observer.
func (n *Net) StartPatroni(modules string, hosts ...*Host) *Patroni {
	n.t.Helper()
	n.patroniAddr = n.Observer.Addr
	return n.Lab.StartPatroni(modules, hosts...)
}

// StartPatroniWith starts a Patroni whose etcd settings are returned by a function. Patroni's user becomes
// the owner of the files that the function writes below dir.
func (l *Lab) StartPatroniWith(modules string, etcd func(dir string) string) *Patroni {
	l.t.Helper()
	return l.startPatroni(PatroniNode{Name: "first", Modules: modules}, etcd)
}

func (l *Lab) startPatroni(node PatroniNode, etcd func(dir string) string) *Patroni {
	l.t.Helper()
	dir, err := os.MkdirTemp("/var/tmp", "elastic-etcd-patroni-") // the user nobody cannot enter the lab's directory
	if err != nil {
		l.t.Fatalf("start Patroni: %v", err)
	}

	p := &Patroni{PatroniNode: node, dir: dir, addr: l.patroniAddr}
	if p.addr == "" {
		p.addr = l.Addr()
	}

	l.t.Cleanup(func() { p.remove(l.t) })
	p.etcd = etcd(dir)
	source, err := patroniPackage(node.Modules)
	if err == nil { // python -m looks into its working directory first
		err = os.CopyFS(filepath.Join(dir, "patroni"), os.DirFS(source))
	}

	if err != nil {
		l.t.Fatalf("start Patroni: %v", err)
	}

	l.StartPatroniAgain(p)
	return p
}

// StartPatroniAgain starts a node that was stopped, with its data and its current settings.
func (l *Lab) StartPatroniAgain(p *Patroni) {
	l.t.Helper()
	err := p.install()
	if err != nil {
		l.t.Fatalf("start Patroni: %v", err)
	}
	if p.Process, err = l.startProcess("patroni", l.nextRun("patroni"), p.command(l.PatroniWrapper)); err != nil {
		l.t.Fatalf("%v", err)
	}
}

// patroniConfig is Patroni's configuration, with the shortest intervals and timeouts that it accepts.
const patroniConfig = `scope: %[6]s
name: %[5]s
tags: {%[8]s}
restapi: {listen: "%[1]s:8008", connect_address: "%[1]s:8008"}
%[3]s
bootstrap:
  dcs: {loop_wait: 2, retry_timeout: 5, %[7]s}
  initdb: [no-sync]
postgresql:
  listen: %[1]s:5432
  connect_address: %[1]s:5432
  bin_dir: %[4]q
  data_dir: %[2]s/data
  pgpass: %[2]s/pgpass
  basebackup: {checkpoint: fast}
  pg_hba: [local all all trust, host all all 127.0.0.0/8 trust, host replication all 127.0.0.0/8 trust]
  parameters: {unix_socket_directories: %[2]s, shared_buffers: 16MB, fsync: "off"}
  authentication:
    superuser: {username: postgres, password: test}
    replication: {username: replicator, password: test}
`

func (p *Patroni) writeConfig() error {
	config := fmt.Sprintf(patroniConfig, p.addr, p.dir, p.etcd, postgresDir(), p.Name, cmp.Or(p.Scope, "test"), cmp.Or(p.Dynamic, "ttl: 20"), p.Tags)
	return os.WriteFile(filepath.Join(p.dir, "patroni.yml"), []byte(config), 0o644)
}

func (p *Patroni) install() error {
	err := p.writeConfig()
	if os.Geteuid() == 0 {
		err = errors.Join(err, exec.Command("chown", "-R", fmt.Sprintf("%d:%[1]d", nobody), p.dir).Run())
	}
	return err
}

func (p *Patroni) command(wrapper []string) *exec.Cmd {
	args := []string{python, "-m", "patroni", "patroni.yml"}
	if os.Geteuid() == 0 {
		id := strconv.Itoa(nobody)
		args = append([]string{"setpriv", "--reuid=" + id, "--regid=" + id, "--clear-groups", "--pdeathsig=keep"}, args...)
	}
	args = slices.Concat(wrapper, args)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env = p.dir, environment([]string{"HOME=" + p.dir})
	return cmd
}

// remove cleans up after Patroni. It also stops PostgreSQL, which Patroni starts in a session of its own.
func (p *Patroni) remove(t T) {
	if p.Process != nil {
		if err := p.TryKill(); err != nil {
			t.Logf("clean up: %v", err)
		}
	}

	var pid int
	if text, err := os.ReadFile(filepath.Join(p.dir, "data/postmaster.pid")); err == nil {
		if _, err := fmt.Sscan(string(text), &pid); err == nil && pid > 0 {
			_ = syscall.Kill(pid, syscall.SIGQUIT) // it may have exited already
		}
	}

	if err := TryWaitFor(patience, "the end of PostgreSQL", func(context.Context) error { return os.RemoveAll(p.dir) }); err != nil {
		t.Logf("clean up: %v", err)
	}
}

// TryWrite commits a transaction that writes. The error contains PostgreSQL's message.
func (p *Patroni) TryWrite(ctx context.Context) error {
	said, err := exec.CommandContext(ctx, filepath.Join(postgresDir(), "psql"), "--no-psqlrc", "--host="+p.dir, "--username=postgres",
		"--command=create table if not exists writes (at timestamp); insert into writes values (now())").CombinedOutput()
	if err != nil {
		return fmt.Errorf("psql: %w: %s", err, said)
	}
	return nil
}
