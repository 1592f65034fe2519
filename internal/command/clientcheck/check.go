// Package clientcheck implements client check. It reads a Patroni configuration as Patroni does, sends Patroni's
// requests to etcd without changing a key, and explains the first failure. Where Patroni is installed, its patronictl
// decides whether it can read from etcd.
package clientcheck

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

const (
	// hostTimeout applies first to the configured hosts, and then to the members that they list.
	hostTimeout  = 4500 * time.Millisecond
	totalTimeout = 2 * hostTimeout
	maxMembers   = 64 // URLs, because a member list may be forged
)

// Options say which Patroni to check.
type Options struct {
	Path    string
	Env     environ.Vars
	Version string // "" for that of the installed Patroni
	User    string // the Unix user; "" for that of the unit or postgres if this process is root, and otherwise its own

	account account.Account
	unit    generator.Unit // zero if none starts Patroni with Path
}

// Run checks the configuration. It returns an error only for wrong options.
func Run(ctx context.Context, o Options) (Report, error) {
	ctx, cancel := context.WithTimeout(ctx, totalTimeout)
	defer cancel()
	if err := o.useUnit(findUnit(ctx, o.Path)); err != nil {
		return Report{}, err
	}

	r := Report{User: o.User, Hosts: []Host{}, Warnings: []Finding{}, Patronictl: Trial{Result: notTried, Reason: "the configuration has an error"}}
	c, syntax, err := readConfig(o)
	if c == nil {
		r.Problem = syntax
		return r, err
	}

	if len(c.namesOfPatroni5()) > 0 { // only then does the probe have to wait for the version
		c.dropUnknown(o.findVersion(ctx))
	}

	t, problem := newTarget(ctx, o.Path, c)
	if t == nil { // patronictl would prove nothing: it needs neither a scope nor a name, and may use another store
		r.Problem = cmp.Or(syntax, problem)
		return r, nil
	}

	var probing sync.WaitGroup
	if problem == nil {
		probing.Go(func() { r.Hosts = t.probeCluster(ctx, o) })
	}

	trial, version := o.askPatroni(ctx)
	probing.Wait()

	if r.Problem = problem; problem == nil {
		r.judge(t, version)
	}

	if trial.Result == succeeded && c["consul"].isSet() {
		trial = Trial{Result: notTried, Reason: "it may use Consul instead of etcd"}
	}

	r.addTrial(trial, o.Path, syntax)
	r.path = o.Path
	if r.hasBadLogin() {
		r.otherPassword = t.fileWithOtherPassword()
	}
	return r, nil
}

func (r Report) hasBadLogin() bool { return r.Problem != nil && r.Problem.Cause == badLogin }

// fileWithOtherPassword returns the file in which client add leaves the password, beside the CA, or "" if it has no
// password that differs from the configured one.
func (t *target) fileWithOtherPassword() string {
	ca := t.get("cacert").Value
	if ca == "" {
		return ""
	}

	file := filepath.Join(filepath.Dir(ca), "password")
	text, _ := boundedfile.Read(file) // most clients have none
	if password := strings.TrimSpace(string(text)); password == "" || password == t.password {
		return ""
	}
	return file
}

// probeCluster probes the configured hosts, and then the other members that Patroni would discover.
func (t *target) probeCluster(ctx context.Context, o Options) []Host {
	id := t.readIdentity(o)
	configured := t.probeAll(ctx, id, t.urls)
	var others []string
	for _, url := range advertised(configured) {
		if !t.usesProxies && !slices.Contains(t.urls, url) && len(others) < maxMembers {
			others = append(others, url)
		}
	}
	return slices.Concat(configured, t.probeAll(ctx, id, others))
}

func (t *target) probeAll(ctx context.Context, id identity, urls []string) []Host {
	ctx, cancel := context.WithTimeout(ctx, hostTimeout)
	defer cancel()
	hosts := make([]Host, len(urls))
	var all sync.WaitGroup
	for i, url := range urls {
		all.Go(func() {
			p := &probe{URL: url, target: t, id: id}
			p.Problem = p.run(ctx)
			p.tlsRisk = p.handshakeRisk.Load()
			hosts[i] = p.Host
		})
	}

	all.Wait()
	return hosts
}

// advertised returns the client URLs of the members that the hosts have listed.
func advertised(hosts []Host) (urls []string) {
	for _, h := range hosts {
		urls = append(urls, h.memberURLs...)
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}
