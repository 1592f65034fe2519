package etcdauth

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// metricsRole is a role without rights that marks the clients which only scrape /metrics. etcd does not require a user
// for that endpoint. Such a client has a user only so that client list, client renew and a secret rotation know about
// its certificate. Nobody can log in as that user, because it has no password and the certificate has no common name.
const metricsRole = "elastic-etcd:metrics-only"

// NewMetricsClient returns a client whose certificate is only for /metrics.
func NewMetricsClient(name string) (Client, error) {
	c := Client{Name: name, Roles: []string{metricsRole}, Rights: []Right{}, MetricsOnly: true}
	return c, cmp.Or(checkName(name), CheckReserved(name))
}

// addForMetrics adds a metrics-only client. It never changes a client of another kind, or a directory that holds the
// files of a login.
func (c *Cluster) addForMetrics(ctx context.Context, a Addition) (Issued, error) {
	name := a.Client.Name
	err := retry(ctx, "read the user", func(ctx context.Context) error {
		user, err := c.user(ctx, name)
		if err != nil {
			return err
		}
		if a.Out.password() != "" || a.Out.commonName() != "" {
			return exit.Refused(fmt.Errorf("nothing was changed: %s has the files of a login: pass a different --out", a.Out))
		}
		interrupted := user != nil && len(user.Roles) == 0 && a.Out.certificate() != nil
		if user != nil && !user.MetricsOnly && !interrupted {
			return exit.Refused(fmt.Errorf("nothing was changed: the client %s exists, and is not for metrics only: choose another name", name))
		}
		return nil
	})
	if err != nil {
		return Issued{}, err
	}

	auth, err := c.SettleAuth(ctx, a.Auth)
	if err != nil {
		return Issued{}, err
	}

	issued, err := c.issue(ctx, a.Client, a.Out, "", auth)
	if err != nil {
		return Issued{}, err
	}

	return issued, retry(ctx, "add the client", func(ctx context.Context) error {
		_, err := c.client.RoleAdd(ctx, metricsRole)
		if err = ignoreErrors(err, rpctypes.ErrRoleAlreadyExist); err != nil {
			return err
		}
		_, err = c.client.UserAddWithOptions(ctx, name, "", &clientv3.UserAddOptions{NoPassword: true})
		if err = ignoreErrors(err, rpctypes.ErrUserAlreadyExist); err != nil {
			return err
		}
		_, err = c.client.UserGrantRole(ctx, name, metricsRole)
		return err
	})
}

// accessWithoutLogin describes how a client that has a certificate but no login can still access the keys of this
// cluster. It returns "" if it cannot.
func accessWithoutLogin(s joiner.Status, auth Auth) string {
	has := func(defect string) bool {
		return slices.ContainsFunc(accessDefects(s.Cluster), func(e joiner.Exposure) bool { return e.Defect.Name == defect })
	}
	switch {
	case !auth.On:
		return "can read and write all keys while auth is off"
	case has(joiner.NestedTxnUnchecked):
		return "can read and write all keys until etcd is upgraded, because of the defect nested-txn-unchecked"
	case has("nospace-skips-auth"):
		return "can delete keys and switch auth off while the database is full (NOSPACE), until etcd is upgraded"
	}
	return ""
}

// scrapeTargets returns exactly one address for each voter, because Prometheus would count a member with two addresses
// twice.
func scrapeTargets(c joiner.Cluster) (targets []string) {
	for _, m := range c.Members {
		if urls := secureURLs(m); !m.Learner && len(urls) > 0 {
			targets = append(targets, strings.TrimPrefix(urls[max(0, slices.Index(urls, m.Health.Reached))], "https://"))
		}
	}
	slices.Sort(targets)
	return targets
}

// prometheus returns the lines for prometheus.yml, or "" for a client with a login.
func (i Issued) prometheus() string {
	if !i.Client.MetricsOnly {
		return ""
	}

	var b strings.Builder
	b.WriteString("scrape_configs:\n  - job_name: etcd\n    scheme: https\n    tls_config:\n")
	for _, line := range [][2]string{{"ca_file", caFile}, {"cert_file", certFile}, {"key_file", keyFile}} {
		fmt.Fprintf(&b, "      %s: %s\n", line[0], yamlString(i.installDir().path(line[1])))
	}

	b.WriteString("    static_configs:\n      - targets:\n")
	for _, target := range i.targets {
		fmt.Fprintf(&b, "          - %s\n", yamlString(target))
	}

	return b.String()
}

// textForMetrics returns the output for a metrics-only client, which is a complete Prometheus configuration.
func (i Issued) textForMetrics() string {
	return fmt.Sprintf("# client %s: %s\n# Its files are in %s.\n# Copy them to %s on the host of Prometheus,\n"+
		"# and make the Unix user of Prometheus their owner: chown -R prometheus %s\n\n# For prometheus.yml:\n%s",
		i.Client.Name, i.Client.Describe(), i.Out, cmp.Or(i.InstalledIn, "that path"), format.ShellWord(string(i.installDir())), i.prometheus())
}
