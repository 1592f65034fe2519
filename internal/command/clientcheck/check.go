// Package clientcheck implements client check. It reads a Patroni configuration as Patroni does, sends Patroni's
// requests to etcd without changing a key, and explains the first failure.
package clientcheck

import (
	"cmp"
	"context"
	"os"
	"os/user"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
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
	User    string // the Unix user; "" for postgres if this process is root, and otherwise its own

	account account.Account
}

// Run checks the configuration. It returns an error only for wrong options.
func Run(ctx context.Context, o Options) (Report, error) {
	if err := o.findUser(); err != nil {
		return Report{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, totalTimeout)
	defer cancel()
	r := Report{User: o.User, Hosts: []Host{}, Warnings: []Finding{}}
	c, problem, err := readConfig(o)
	if r.Problem = problem; problem != nil || err != nil {
		return r, err
	}
	t, problem := newTarget(ctx, o.Path, c)
	if r.Problem = problem; problem != nil {
		return r, nil
	}
	var asking sync.WaitGroup
	version := o.Version
	if version == "" {
		asking.Go(func() { version = patroni.InstalledVersion(ctx) })
	}
	id := t.readIdentity(o)
	configured := t.probeAll(ctx, id, t.urls)
	var others []string
	for _, url := range advertised(configured) {
		if !t.usesProxies && !slices.Contains(t.urls, url) && len(others) < maxMembers {
			others = append(others, url)
		}
	}
	r.Hosts = slices.Concat(configured, t.probeAll(ctx, id, others))
	asking.Wait()
	r.judge(t, version)
	return r, nil
}

func (o *Options) findUser() (err error) {
	self := strconv.Itoa(os.Geteuid())
	if u, err := user.LookupId(self); err == nil {
		self = u.Username
	}
	if o.User != "" {
		if o.account, err = account.Lookup(o.User, "", nil); err != nil {
			return exit.Usagef("--run-as: %v", err)
		}
		if os.Geteuid() != 0 && o.account.UID != os.Geteuid() {
			return exit.Usagef("only root can read files as %s: run this as that user", o.User)
		}
		return nil
	}
	if postgres, err := account.Lookup("postgres", "", nil); err == nil && os.Geteuid() == 0 {
		o.User, o.account = "postgres", postgres
	}
	o.User = cmp.Or(o.User, self)
	return nil
}

func (t *target) probeAll(ctx context.Context, id identity, urls []string) []Host {
	ctx, cancel := context.WithTimeout(ctx, hostTimeout)
	defer cancel()
	hosts := make([]Host, len(urls))
	var all sync.WaitGroup
	for i, url := range urls {
		all.Go(func() {
			p := &probe{Host: Host{URL: url}, target: t, id: id}
			p.Problem = p.run(ctx)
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
