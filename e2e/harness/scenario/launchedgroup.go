package scenario

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// LaunchedGroup is an auto-scaling group without systemd, to whose hosts nobody logs in. A host keeps the secret file of
// its launch, and runs only what its units would run.
type LaunchedGroup struct {
	*Scenario
	// UserData is the secret file that the next host gets, and OwnCopy that of the operator.
	UserData, OwnCopy secret.CAs
	// HostFlags are additional flags of elastic-etcd on the hosts, and EtcdFlags those of etcd.
	HostFlags, EtcdFlags []string
	// Members are the hosts that run, the oldest first.
	Members []*cluster.Host
}

// NewLaunchedGroup returns a group with a new secret and no hosts.
func NewLaunchedGroup(s *Scenario) *LaunchedGroup {
	g := &LaunchedGroup{Scenario: s}
	g.UserData = secret.CAs{g.NewSecret()}
	g.OwnCopy = g.UserData
	return g
}

// NewSecret returns the CA of a new secret.
func (g *LaunchedGroup) NewSecret() *secret.CA {
	ca, err := secret.New().CA()
	if err != nil {
		g.Fatal(err)
	}
	return ca
}

func (g *LaunchedGroup) writeSecrets(dir string, all secret.CAs) {
	g.Helper()
	var text strings.Builder
	for _, ca := range all {
		text.WriteString(ca.Secret().Reveal() + "\n")
	}
	if err := os.WriteFile(secretIn(dir), []byte(text.String()), 0o600); err != nil {
		g.Fatal(err)
	}
}

func secretIn(dir string) string { return filepath.Join(dir, "etcd.secret") }

func (g *LaunchedGroup) sharedFlags(dir string) []string {
	return []string{"--secret-file=" + secretIn(dir), "--discovery=" + g.Token, "--group"}
}

// Operator runs a command on the operator's machine.
func (g *LaunchedGroup) Operator(args ...string) cluster.Result {
	g.Helper()
	g.writeSecrets(g.Lab.Dir(), g.OwnCopy)
	return g.Lab.Elastic(slices.Concat(args, g.sharedFlags(g.Lab.Dir()))...)
}

func (g *LaunchedGroup) unit(h *cluster.Host, args ...string) *cluster.Running {
	g.Helper()
	own := []string{"--address=" + h.Addr, "--name=" + h.Name, "--data-dir=" + h.DataDir, g.VersionFlag(h), "--dead-after=3s", "--timeout=90s"}
	return g.Lab.ElasticStart(cluster.Command{
		Args: slices.Concat(args, g.sharedFlags(h.Dir()), own, g.HostFlags),
		Env:  []string{"ELASTIC_ETCD_SNAPSHOT_DIR=" + filepath.Join(h.Dir(), "snapshots")},
	})
}

// PowerOn gives a host the user data, and starts the run that precedes its etcd.
func (g *LaunchedGroup) PowerOn(h *cluster.Host) *cluster.Running {
	g.Helper()
	g.writeSecrets(h.Dir(), g.UserData)
	return g.unit(h, "-o=flags")
}

// Launch boots hosts, and waits until they are voters and have run maintain. Their etcd has a metrics port.
func (g *LaunchedGroup) Launch(hosts ...*cluster.Host) {
	g.Helper()
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, g.PowerOn(h))
	}

	for i := range g.InExitOrder(runs) {
		h, r := hosts[i], runs[i].Wait()
		g.Want(r, 0, BootstrapReasons+" or join-added")
		own := []string{"--bcrypt-cost=4", "--listen-metrics-urls=http://" + h.Addr + ":2381"}
		h.Launch(AdvisedEnv(r), slices.Concat(strings.Fields(r.Stdout), own, g.EtcdFlags)...)
	}

	for _, h := range hosts {
		g.WantPromoted(g.unit(h, "promote").Wait())
	}

	g.Members = append(g.Members, hosts...)
	g.Maintain(hosts...)
}

// Maintain runs maintain on hosts until it succeeds, as their timers do.
func (g *LaunchedGroup) Maintain(hosts ...*cluster.Host) {
	g.Helper()
	for _, h := range hosts {
		g.Lab.WaitFor("maintain on "+h.Name, func(context.Context) error {
			if r := g.unit(h, "maintain").Wait(); r.Code != 0 {
				return errors.New(r.String())
			}
			return nil
		})
	}
}

// Terminate powers a host off.
func (g *LaunchedGroup) Terminate(h *cluster.Host) {
	g.Helper()
	if r := g.unit(h, "leave", "--at-poweroff").Wait(); r.Code != 0 {
		g.Fatalf("power off %s: %s", h.Name, r)
	}
	h.WaitExit()
	g.Members = Without(g.Members, h)
}
