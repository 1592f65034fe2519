package joiner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// A cluster with auth enabled denies access in one of two ways. It may hide its members, as etcd 3.5 and later do
// without a login, and then the denial only shows in Failure.Denied. Or it lists its members, but refuses access to
// keys and membership changes (Cluster.Denied). Waiting helps in neither case.

// Barred explains why this host can read a cluster but not change it.
type Barred struct {
	Reason Reason `json:"reason"` // AuthRequired or AuthFailed
	Text   string `json:"text"`
	// Lock reports that this host is not permitted to read or write the membership lock either.
	Lock bool `json:"intent,omitempty"`
	// Rotates has the same meaning as in Failure.
	Rotates bool `json:"rotates,omitempty"`
}

// plan returns the plan for a denial. It is a refusal, except for two causes that can disappear by themselves and lead
// to a wait: an expired certificate, and a rotated password on a standby host.
func (f Failure) plan(p Policy, text string, all []Failure) *Plan {
	switch {
	case f.Dated:
		return wait(f.Denied, text, "renew the expired certificate, or correct the clock of this host or of the server").
			withForm(f.expiryForm(p))
	case f.Rotates && p.Standby:
		return wait(f.Denied, text, advice.Of("write the new password to %s: the file is read again automatically", flagPasswordFile))
	case p.Group && f.Secret != "":
		return refuse(f.Denied, text, missingSecretHint(f.Secret))
	case p.HasSecret && f.Denied == TLSFailed && f.Secret == "":
		return refuse(f.Denied, text, advice.Of("if the cluster was adopted, "+
			"run `elastic-etcd setup` again with --signing-secret-file in place of %s. "+
			"Otherwise check that the addresses are those of this host's cluster, "+
			"and that the members have the same secret; if they do not use the secret yet: %s",
			flagSecretFile, f.hint())).withForm(f.foreignCertificateForm(p))
	}

	plan := refuse(f.Denied, text, f.hint())
	if p.HasSecret && !p.HasHook { // the form advises setup
		plan.form = f.otherSecretForm(all)
	}
	return plan
}

// explainHiddenMembers returns the plan for a host to which a running server refuses to show the members, or nil.
func (o Observation) explainHiddenMembers(p Policy) *Plan {
	f, found := o.accessDenial()
	if !found {
		return nil
	}
	return f.plan(p, f.text(), o.Failures)
}

func (f Failure) text() string {
	switch f.AutoTLS {
	case "":
		return fmt.Sprintf("%s: %s", f.URL, f.Error)
	case "peer":
		return fmt.Sprintf("%s presents a self-signed certificate, of the kind that etcd creates with --peer-auto-tls: %s", f.URL, f.Error)
	}
	return fmt.Sprintf("%s presents a self-signed certificate, of the kind that etcd creates with --auto-tls: %s", f.URL, f.Error)
}

func (f Failure) hint() advice.Advice {
	if f.Secret != "" {
		return advice.Of("either that host, with the secret %s, or this host has the wrong secret: "+
			"on the host with the wrong one, run `elastic-etcd setup` again with the right file, or correct %s, "+
			"and then try again here; if that host belongs to another cluster, correct the addresses",
			f.Secret, flagSecretFile)
	}

	switch f.AutoTLS {
	case "":
		return deniedHint(f.Denied)
	case "peer":
		return advice.Of("pass %s, as you do to etcd: answers from peer ports are then trusted no more than answers over plain http", flagPeerAutoTLS)
	}

	return advice.Of("there is no CA, so copy the file fixtures/client/cert.pem from the data directory of every member into one file, "+
		"and pass %s=FILE; add the certificate of each member that joins later, "+
		"or give the members certificates signed by a CA (docs/reference/tls-and-auth.md)", flagCACert)
}

// explainDenial replaces a plan that waits for servers with the denial, if those servers are running and deny access
// to this host.
func (s searching) explainDenial(plan *Plan) *Plan {
	waitsForServers := []Reason{
		ClusterUnreachable, ClusterNoQuorum, InitialMemberLostDisk, InitialMemberWatch, InitialMembersUnproven, InitialMemberHasPast, DiscoveryDown,
	}
	if !slices.Contains(waitsForServers, plan.Reason) {
		return plan
	}
	if f, found := find(s.o.Failures, func(f Failure) bool { return f.Secret != "" }); found && s.p.Group {
		// The addresses of a group are reused, so the server may belong to another cluster, and the host keeps waiting.
		// But it is more likely a member, and then the advice to restore or recover the cluster would do harm.
		plan = plan.WithHint(advice.Of("if %s is a member, %s; "+
			"if it belongs to another cluster, check why no member answers (docs/group.md)", f.URL, missingSecretHint(f.Secret)))
	}
	return cmp.Or(s.o.explainHiddenMembers(s.p), plan)
}

// missingSecretHint is the hint for a host of a group that lacks the secret with which a member signs. Typically its
// user data is from an earlier or a later step of a rotation.
func missingSecretHint(id string) string {
	return fmt.Sprintf("add the secret %s to the secret file; for a host of the group, do that in the user data, "+
		"and replace the host; during a rotation, elastic-etcd status with both secrets names the next step", id)
}

// explainDenialTo returns the plan of a host that the cluster does not permit to do something, or nil.
func (c Cluster) explainDenialTo(p Policy, what string) *Plan {
	b := c.Denied
	if b == nil {
		return nil
	}
	text := fmt.Sprintf("cluster %s does not permit this host to %s: %s", c.ID, what, b.Text)
	return Failure{Denied: b.Reason, Rotates: b.Rotates}.plan(p, text, nil)
}

// deniesLock reports whether this host is denied access to the membership lock. That access does not require the role
// root, only permission for the keys.
func (c Cluster) deniesLock() bool { return c.Denied != nil && c.Denied.Lock }

// rejectsLogin reports whether the cluster lists its members to anyone, as etcd 3.4 does, and
// rejects the password.
func (c Cluster) rejectsLogin() bool { return c.deniesLock() && c.NoLock == "" }

// ShutOut returns the plan for a command that inspects its cluster, if the cluster hides its members or rejects the
// password. In that case the observation says nothing about whether there is a quorum.
func ShutOut(p Policy, o Observation) (Plan, bool) { return planIfAny(o.checkClusterReadable(p)) }

func (o Observation) checkClusterReadable(p Policy) *Plan {
	switch c, quorate, _ := o.clusterToShow(p); {
	case !quorate:
		return o.explainHiddenMembers(p)
	case c.rejectsLogin():
		return c.explainDenialTo(p, "log in")
	}
	return nil
}

// NotRoot is like ShutOut, but for a command that needs the role root. The parameter what describes the action, for the
// message.
func NotRoot(p Policy, o Observation, what string) (Plan, bool) {
	c, _, _ := o.clusterToShow(p)
	return planIfAny(cmp.Or(o.checkClusterReadable(p), c.explainDenialTo(p, what)))
}

func planIfAny(plan *Plan) (Plan, bool) {
	if plan == nil {
		return Plan{}, false
	}
	return *plan, true
}

// accessDenial returns the failure with which a running server denies access. A TLS failure is ignored if some member
// has answered without a quorum, because the missing quorum is then the better explanation.
func (o Observation) accessDenial() (Failure, bool) {
	for _, kind := range []Failure{
		{Denied: AuthFailed, Rotates: true}, {Denied: AuthFailed}, {Denied: AuthRequired},
		{Denied: TLSFailed}, {Denied: TLSFailed, Dated: true},
	} {
		i := slices.IndexFunc(o.Failures, func(f Failure) bool {
			return f.isSameKind(kind) && o.isOurAddress(f) && !o.mayBeTerminatorOfEmptyHost(f)
		})
		counts := kind.Denied != TLSFailed || !o.answeredWithoutQuorum()
		if i >= 0 && counts {
			return o.Failures[i], true
		}
	}
	return Failure{}, false
}

// mayBeTerminatorOfEmptyHost reports whether the peer port of an initial member has only hung up after the handshake.
// A TLS terminator does that while no etcd runs behind it. If it was an etcd that rejects this host, then that gives no
// proof, so nothing bootstraps beside it.
func (o Observation) mayBeTerminatorOfEmptyHost(f Failure) bool {
	hasHungUp := f.Denied == TLSFailed && f.Request.Reset && !f.Dated
	return hasHungUp && o.Discovery.Listed() && slices.Contains(registeredURLs(o.Discovery.Entries), f.URL)
}

func (f Failure) isSameKind(kind Failure) bool {
	return f.Denied == kind.Denied && f.Dated == kind.Dated && f.Rotates == kind.Rotates
}

// AccessDenied returns the failure by which a running server of this host's cluster denies
// access, and a hint. Failures that can disappear by themselves are not reported.
func (o Observation) AccessDenied() (f Failure, hint string, found bool) {
	f, found = o.accessDenial()
	return f, f.hint().String(), found && !f.Dated
}

// isOurAddress reports whether a failed address belongs to this host's cluster. A registration outlives its host and
// may lead to an unrelated etcd, so registered addresses count only if a quorum of the initial members' addresses
// deny access.
func (o Observation) isOurAddress(f Failure) bool {
	ours := func(id ID) bool { return id == o.Disk.ClusterID || o.Discovery.LeadsTo(id) }
	return f.Named || !o.Discovery.hasRegistrations() || slices.ContainsFunc(f.Of, ours) || o.initialMembersDeny()
}

func (o Observation) initialMembersDeny() bool {
	denies := func(e Entry) bool {
		p, err := e.Peer()
		return err == nil && slices.ContainsFunc(o.Failures, func(f Failure) bool { return f.Denied != "" && onHosts(f.URL, p.URLs) })
	}
	return count(o.Discovery.initialEntries(), denies) >= quorum(o.Discovery.Size)
}

// credentialsRejected reports whether a cluster rejects this host's credentials. Waiting for an election is useless
// then.
func (r resuming) credentialsRejected() bool {
	f, found := r.o.accessDenial()
	return found && f.Denied != TLSFailed
}

func (o Observation) answeredWithoutQuorum() bool {
	return slices.ContainsFunc(o.Failures, func(f Failure) bool {
		return slices.ContainsFunc(o.Views, func(v View) bool { return v.From == f.URL })
	})
}

func deniedHint(r Reason) advice.Advice {
	switch r {
	case AuthRequired:
		return advice.Of("pass a user with the role root: %s=NAME and %s=FILE (or ELASTIC_ETCD_PASSWORD), "+
			"or a certificate with that common name (%s, %s)", flagUser, flagPasswordFile, flagCert, flagKey)
	case AuthFailed:
		return advice.Of("check %s, its password and its role root, "+
			"which etcdctl user get shows, and etcdctl user grant-role grants", flagUser)
	}
	return advice.Of("check %s, %s and %s for client URLs, %s, %s and %s for peer URLs, and the clock of this host",
		flagCACert, flagCert, flagKey, flagPeerTrustedCAFile, flagPeerCertFile, flagPeerKeyFile)
}

// checkPermission refuses before the first change if the cluster would not permit this host to
// change its membership.
func (in inCluster) checkPermission() *Plan {
	return in.c.explainDenialTo(in.p, "change its membership")
}
