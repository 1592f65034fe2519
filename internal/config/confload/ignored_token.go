package confload

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

const tokenFlag = "initial-cluster-token"

// ignoredToken describes etcd's own cluster token, if a bootstrap from the list would use another one. elastic-etcd
// cannot simply switch to etcd's token, because the records of past bootstraps depend on the token that they have used.
func (c completed) ignoredToken() []string {
	o := c.options
	hasPermit := statedir.BootstrapPermitOf(c.Root, c.Unit.Name).Allows(o.InitialMembers())
	getsPermit := c.Config != nil && c.Config.GetsPermit
	mayBootstrap := o.BootstrapsFromList() || hasPermit || getsPermit
	if !mayBootstrap || hasToken(o) || o.InitialMembers() == "" {
		return nil
	}

	own, used := c.etcdsOwnToken(), o.Sources.InitialClusterToken
	isSample := own.Text == settings.DefaultClusterToken // as in the sample files of etcd and of the distributions
	if own.Text == "" || own.Text == used || isSample {
		return nil
	}

	var escapes string
	if strings.ContainsAny(own.Text, "%$") {
		escapes = "; in a line of a unit, double each % and $"
	}
	return []string{fmt.Sprintf("%s is ignored, "+
		"because a bootstrap from a list uses the token of elastic-etcd, which is %q: "+
		"leave that as it is for a cluster that exists, but before a new deployment, "+
		"give elastic-etcd --%s=%s (%s) on all hosts%s",
		describeValue(tokenFlag, own), used, tokenFlag, format.ShellWord(own.Text), environ.OfFlag(tokenFlag), escapes)}
}

// etcdsOwnToken looks at the variables of this process if etcd inherits them.
func (c completed) etcdsOwnToken() etcdconf.Value {
	if c.Unit.Name != "" || len(c.Unit.Etcd.Flags()) > 0 {
		return c.etcd.OwnClusterToken()
	}

	own := etcdconf.OfEnviron(c.Env).OwnClusterToken()
	if own.Text == "" && c.TokenOfUnit != nil {
		return c.TokenOfUnit()
	}
	own.Place = "the environment"
	return own
}
