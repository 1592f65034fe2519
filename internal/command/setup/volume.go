package setup

// A data disk may outlive its system: a group attaches it to a new host, or a host is reinstalled. setup then finds the
// data of a member, but no trace of an earlier run. It keeps that data if it belongs to the cluster that setup is asked
// for. As on any other host, the start of etcd then decides whether the member resumes, moves or was removed.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// checkKeptData returns nil if data that no run of setup on this system has produced belongs to the requested cluster.
// Otherwise it says why the data is not taken over.
func (r *run) checkKeptData(ctx context.Context, s settings.Settings, disk joiner.Disk) error {
	if disk.ClusterID == 0 {
		return errors.New("it is too damaged to show its cluster")
	}
	state, err := r.systemd.State(ctx, r.unit)
	if err != nil {
		return err
	}
	// A distribution's package starts etcd on whatever data it finds, but that etcd cannot reach the other members.
	if disk.Running && state.Active != "activating" {
		return fmt.Errorf("an etcd runs on it as a member of cluster %s", disk.ClusterID)
	}
	s.WaitsForAllAddresses = true // including those in the data
	o := r.observe(ctx, s)
	o.Disk = disk
	if o.HasDataOfOtherCluster(s.Policy) {
		return fmt.Errorf("it belongs to cluster %s, and the hosts or the token that you have given belong to another", disk.ClusterID)
	}
	origin := datadir.ReadOrigin(s.Policy.DataDir)
	if origin.Cluster == disk.ClusterID && includesAny(s.CAs, origin.Secrets) {
		return nil
	}
	// The data may predate a rotation of the secret, or the release that records its origin.
	usesSecret := func(m rotation.Member) bool { return len(m.Accepts) > 0 && includesAny(s.CAs, m.Signs) }
	if slices.ContainsFunc(r.probePorts(ctx, s.CAs, o.AnsweringMembers(disk.ClusterID)), usesSecret) {
		return nil
	}
	return fmt.Errorf("nothing shows that its cluster, %s, uses the secret that you have given", disk.ClusterID)
}

func includesAny(cas secret.CAs, ids []string) bool {
	return slices.ContainsFunc(ids, func(id string) bool { return cas.ByID(id) != nil })
}

// takeOwnership gives the files on a kept disk to etcd's user, whose ID may differ on the new system.
func (r *run) takeOwnership(d data) error {
	if !d.isKept {
		return nil
	}
	found, err := r.settings.Next.Owner().Take(d.dir, d.walDir, r.DryRun)
	if err != nil {
		return exit.WriteFailed(err)
	}
	if found {
		r.report.recordChange(ChangeOwner, d.dir)
	}
	return nil
}
