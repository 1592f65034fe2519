package setup

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdproc"
	"github.com/sttts/elastic-etcd/internal/ops/ports"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// listWarnings returns warnings about a list of hosts that is valid, but probably not what the operator meant. The
// parameter hosts is the value of --hosts, and the parameter listed holds the peer URLs derived from it.
func listWarnings(hosts string, listed []string, p joiner.Policy, bootstraps bool) (warnings []string) {
	if addresses := pastedAddresses(hosts); addresses != nil {
		return []string{fmt.Sprintf("--hosts looks like lines of ADDRESS NAME, but each word is read as a separate host, "+
			"which makes %d hosts: run setup again with --hosts %s",
			len(listed), strings.Join(addresses, ","))}
	}

	switch {
	case p.Size == 2:
		warnings = append(warnings, "a cluster of 2 members stops if either of them fails, and cannot replace it: use 3 hosts")
	case p.Size > 0 && p.Size%2 == 0 && !p.Group: // in a group, the size is only a maximum
		warnings = append(warnings, fmt.Sprintf("a cluster of %d members survives no more failures than one of %d: use %[2]d or %d hosts",
			p.Size, p.Size-1, p.Size+1))
	}

	if bootstraps && len(listed) > 0 && !isListed(listed, p.PeerURLs) {
		warnings = append(warnings, fmt.Sprintf("this host, at %s, is not in the list, "+
			"so despite --new it does not bootstrap the cluster, and waits for the others: "+
			"if it should be an initial member, correct --hosts or --address, and run setup again", strings.Join(p.PeerURLs, ",")))
	}

	return warnings
}

// warnOfOtherEtcds warns if setup is about to add a member to a host on which an etcd runs outside the unit. That is no
// reason to refuse, because it is also the way to move to a new cluster.
func (r *run) warnOfOtherEtcds(servers []etcdproc.Server, d data, unitIsUp bool) {
	others := slices.DeleteFunc(servers, func(s etcdproc.Server) bool {
		mayBeOfUnit := unitIsUp && s.InContainer() // Docker runs the container outside the unit that has started it
		return s.Unit == r.unit || mayBeOfUnit
	})
	if d.isMember || len(others) == 0 {
		return
	}

	r.report.warnf("another etcd already runs on this host, as %s. %s starts without its data, and cannot use the same "+
		`address and port. To bring that data over, see "Move an etcd to a new cluster" in the manual (move.md)`,
		etcdproc.Describe(others), r.unit)
}

// isListed reports whether the host with these peer URLs is in the list.
func isListed(listed, own []string) bool {
	return slices.ContainsFunc(own, func(url string) bool { return slices.Contains(listed, url) })
}

// pastedAddresses detects a list that was pasted from /etc/hosts, in which each address is followed by a name, and
// returns only the addresses. It returns nil for any other list.
func pastedAddresses(list string) (addresses []string) {
	hosts, err := address.ParseHosts(list)
	if err != nil || len(hosts) == strings.Count(list, ",")+1 { // only commas separate the entries
		return nil
	}

	afterAddress := false
	for _, h := range hosts {
		_, err := netip.ParseAddr(h.Host)
		isAddress := err == nil
		twoAddressesInARow := isAddress && afterAddress
		if h.Name != "" || twoAddressesInARow {
			return nil
		}
		if isAddress {
			addresses = append(addresses, h.Host)
		}
		afterAddress = isAddress
	}

	if 2*len(addresses) > len(hosts) {
		return nil
	}

	return addresses
}

// HealthPath is the URL path that the health check of an auto-scaling group should request. The request fails on a
// learner. The path excludes the two checks that can fail on all members simultaneously, which would make the group
// destroy all its hosts.
const HealthPath = "/readyz?exclude=linearizable_read&exclude=data_corruption"

// checkGroup rejects --new in a group. All hosts of a group run the same command line, so every later host would be
// allowed to bootstrap a second cluster.
func checkGroup(vars environ.Vars, isNew bool) error {
	group := environ.IsOn(vars.Get(environ.OfFlag("group"))) // the validation of the draft rejects other values
	if !group || !isNew {
		return nil
	}
	return exit.Usagef("--new cannot be combined with --group, because every later host of the group runs the same command, " +
		"and could bootstrap a second cluster: " +
		"instead, create a token with elastic-etcd discovery new, and pass it as --discovery=URL. If this host is not in a group, pass --group=false")
}

// warnOfHealthCheck tells the operator which health check the group needs. A host cannot see which check its group
// uses, so every run that is given --group prints this.
func (r *run) warnOfHealthCheck(s settings.Settings) {
	if r.Flags["group"] != "true" {
		return
	}
	const why = "the group's health check must not depend on the quorum, as /health does, because an outage would then destroy all hosts and their data"
	numbers := firewall.PortsOf(ports.HealthCheckURLs(s))
	if len(numbers) == 0 {
		r.report.warnf("%s: set ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:2381 in the configuration, and check %s on that port", why, HealthPath)
		return
	}
	r.report.warnf("%s: make sure that the group checks %s on port %d", why, HealthPath, numbers[0])
}

// bucketTimeout is short, because setup only warns.
const bucketTimeout = 3 * time.Second

const bucketHint = "check the URL, and the keys in " + bucket.DefaultCredentialsFile + " or the instance's role: " +
	"units do not get the variables of your shell"

// loginOfUnits returns the credentials for a bucket that the systemd units get, which do not see the operator's shell.
// It takes from the shell only the variable that forbids requests to the cloud's metadata service.
func loginOfUnits(s settings.Settings, shell environ.Vars) bucket.Config {
	const noMetadata = "AWS_EC2_METADATA_DISABLED"
	s.Bucket.Env = append(slices.Clip(s.Bucket.Env), noMetadata+"="+shell.Get(noMetadata))
	return s.Bucket
}

// snapshotBucketWarnings tries the bucket, if this run was given one.
func (c *Command) snapshotBucketWarnings(ctx context.Context, s settings.Settings) []string {
	at, _ := backup.ParseBucket(c.Flags["snapshot-bucket"]) // checkUpload reports the error
	if at == nil {
		return nil
	}

	ctx, cancel := context.WithTimeoutCause(ctx, bucketTimeout, fmt.Errorf("no answer within %s", bucketTimeout))
	defer cancel()
	b, _, err := backup.OpenBucket(*at, loginOfUnits(s, c.Env))
	if err == nil {
		err = b.Objects.CheckAccess(ctx, c.DryRun)
	}

	if err != nil {
		return []string{format.Printable(fmt.Sprintf("--snapshot-bucket cannot be used yet, and until it can, this host saves no frequent snapshots anywhere: %v; %s", err, bucketHint))}
	}

	return nil
}

// TokenWarnings returns a warning if a token in a bucket cannot be used. It is no error, because a permission may arrive
// late.
func TokenWarnings(ctx context.Context, s settings.Settings, shell environ.Vars) []string {
	if s.Sources.Bootstrap.Bucket == nil {
		return nil
	}

	store, err := bucket.Open(s.Sources.Bootstrap.Bucket.Location(), loginOfUnits(s, shell))
	if err != nil {
		return []string{err.Error()}
	}

	token, err := tokenstore.Open(store)
	if err != nil {
		return []string{err.Error()}
	}

	ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	d := token.Look(ctx)
	if d.Error == "" {
		return nil
	}

	return []string{fmt.Sprintf("a new host waits while %s cannot be used: %s; %s", d.Name(), d.Error, bucketHint)}
}

// checkUpload rejects a bucket that cannot get snapshots, and warns if the bucket of the token gets none.
func checkUpload(vars environ.Vars) (warnings []string, err error) {
	to := backup.ReadConfig(vars)
	if _, err = to.Location(); err != nil || to.Warning() == "" || to.Uploads() {
		return nil, err
	}
	return []string{to.Warning()}, nil
}

// checkUploadsOfNewCluster refuses a program that would get no snapshot, and a group whose snapshots would be deleted with
// its hosts. A running cluster must still be able to replace a host, and may have its bucket or recipient in its settings.
func (r *run) checkUploadsOfNewCluster(ctx context.Context, s settings.Settings, to backup.Config, d data) error {
	lacksRecipient := to.CheckProgram()
	isProvidedFor := lacksRecipient == nil && (!s.Policy.Group || to.Uploads() || to.Report().DeclinesBucket)
	switch {
	case isProvidedFor || d.isMember || r.NoStart || r.runningVoters(ctx, s) > 0:
		return nil
	case lacksRecipient != nil:
		return lacksRecipient
	}

	return exit.Usagef("nothing would upload the snapshots, and the disks of a group are deleted with its hosts").
		WithHintf(`pass --snapshot-bucket and --snapshot-recipient, as "Back up" in the manual shows; ` +
			"or, to do without backups, pass --snapshot-bucket=no")
}

// lostBackupWarning returns "" unless this host lacks settings with which the cluster's snapshots have been saved. The
// values must come from the operator, because whoever could forge them in etcd would receive the backups.
func lostBackupWarning(history snapcatalog.BackupHistory, to backup.Config) string {
	var flags []string
	var credentials string
	if history.Encrypted && !to.Encrypts() {
		flags = append(flags, "snapshot-recipient")
	}

	lacksBucket := to.Bucket == "" && !bucket.IsURL(to.Token)
	if history.Upload == snapcatalog.ToBucket && lacksBucket {
		flags = append(flags, "snapshot-bucket")
		credentials = ", and copy their " + bucket.DefaultCredentialsFile + ", if they have one"
	}

	if len(flags) == 0 {
		return ""
	}

	return "this host lacks the " + format.Join(flags, " and ", environ.OfFlag) + " with which the cluster's snapshots are saved: " +
		"run setup again with " + format.Join(flags, " and ", func(flag string) string { return "--" + flag }) +
		", as in " + confwrite.Path + " on the other hosts" + credentials
}
