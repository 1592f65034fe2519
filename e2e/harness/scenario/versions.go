package scenario

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// BenchmarkVersion is the version of etcd on which the benchmarks run.
const BenchmarkVersion = "3.6"

// VersionWithAuth returns the version of etcd, 3.4 or newer, that the name of the test selects.
func VersionWithAuth(t *testing.T) string { return etcds.Some(t.Name(), etcds.Since("3.4")...)[0] }

// DebianEtcd is the etcd of Debian trixie, which has most of the defects in docs/reference/defects.md. FixedEtcd is a
// release of the same minor version without them.
const DebianEtcd, FixedEtcd = "3.5.16", "3.5.37"

// VersionsWithLearners are the versions that support learners.
var VersionsWithLearners = etcds.Since("3.4")

// WaitVersion waits until the cluster has agreed on a version.
func (s *Scenario) WaitVersion(h *cluster.Host, minor string) {
	s.Helper()
	s.Lab.WaitFor("the cluster to be "+minor, func(ctx context.Context) error {
		v, err := clusterVersion(ctx, h)
		if err == nil && !strings.HasPrefix(v, minor+".") {
			err = fmt.Errorf("the cluster version is %q", v)
		}
		return err
	})
}

func clusterVersion(ctx context.Context, h *cluster.Host) (string, error) {
	body, err := HTTPGet(ctx, h.ClientURL()+"/version")
	if err != nil {
		return "", err
	}
	var v struct {
		Cluster string `json:"etcdcluster"`
	}
	return v.Cluster, json.Unmarshal([]byte(body), &v)
}

// UpgradeCheck runs "upgrade-check" for a host and a minor version, and returns the reason and the result.
func (s *Scenario) UpgradeCheck(h *cluster.Host, minor string) (reason string, r cluster.Result) {
	s.Helper()
	to, err := etcds.Full(minor)
	if err != nil {
		s.Fatal(err)
	}
	r = s.Command("upgrade-check", h, "-o=json", "--to="+to).Wait()
	var out struct{ Plans []struct{ Reason string } }
	if err := json.Unmarshal([]byte(r.Stdout), &out); err != nil || len(out.Plans) != 1 {
		s.Fatalf("upgrade-check: %v: %s", err, r)
	}
	return out.Plans[0].Reason, r
}

// WaitUpgradable waits until "upgrade-check" allows the host to run this minor version. The test fails if the
// command refuses for good.
func (s *Scenario) WaitUpgradable(h *cluster.Host, minor string) {
	s.Helper()
	s.Lab.WaitFor("the upgrade of "+h.Name+" to "+minor, func(context.Context) error {
		reason, r := s.UpgradeCheck(h, minor)
		if r.Code == 78 {
			s.Fatalf("%s may not run %s: %s", h.Name, minor, r)
		}
		if reason != "upgrade-ready" {
			return errors.New(r.String())
		}
		return nil
	})
}

// Downgrade asks etcd to prepare a downgrade, or to cancel it.
func (s *Scenario) Downgrade(h *cluster.Host, action clientv3.DowngradeAction, to string) {
	s.Helper()
	s.Lab.WaitFor("etcd to change the downgrade", func(ctx context.Context) error {
		_, err := h.Client().Downgrade(ctx, action, to)
		if errors.Is(err, rpctypes.ErrDowngradeInProcess) || errors.Is(err, rpctypes.ErrNoInflightDowngrade) {
			return nil // an earlier attempt succeeded without an answer
		}
		return err
	})
}
