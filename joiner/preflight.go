package joiner

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Preflight holds the results of the checks of this host's own configuration: whether other members can reach and
// trust it, and whether the decision can be passed to etcd.
type Preflight struct {
	// Unresolved lists the host names in this host's peer URLs that do not resolve.
	Unresolved []Fault `json:"unresolved,omitempty"`
	// Certificate lists the problems of the peer certificate of this host's etcd.
	Certificate []Fault `json:"certificate,omitempty"`
	// CertificateEnds is when that certificate expires, or zero.
	CertificateEnds time.Time `json:"certificate_ends,omitzero"`
	// Peers lists the results of the peer-port probes of the running members. Only a host without data probes them.
	Peers []PeerAnswer `json:"peers,omitempty"`
	// Slips describes syntax errors in the settings: lines that do not mean what they appear to mean.
	Slips []string `json:"slips,omitempty"`
	// Doubts holds warnings about settings that may be wrong, but may also be intended.
	Doubts []string `json:"doubts,omitempty"`
	// Unstartable lists the files and settings on which this host's etcd would fail.
	Unstartable []Fault `json:"unstartable,omitempty"`
	// MayNotStart reports that etcd would fail in the environment of this run, which a boot script may still change. The host
	// then joins as a learner if it can. It joins as a voter only if the quorum does not depend on it: see safeToAdd.
	MayNotStart bool `json:"may_not_start,omitempty"`
	// Quota is the backend quota of this host's etcd.
	Quota Quota `json:"quota,omitzero"`
	// Undeliverable explains why the decision cannot be passed to etcd, or is "".
	Undeliverable string `json:"undeliverable,omitempty"`
	// UndeliverableForGood reports that a retry does not help.
	UndeliverableForGood bool `json:"undeliverable_for_good,omitempty"`
}

// Fault is one problem.
type Fault struct {
	What  string `json:"what"` // a file or a host name
	Wrong string `json:"wrong"`
	// Dated reports that the only problem is a certificate's validity period. Waiting, a new certificate or a
	// corrected clock resolves it.
	Dated bool `json:"dated,omitempty"`
	// Passing means transient: the problem may go away by itself, for example because a file may still be delivered.
	Passing bool `json:"passing,omitempty"`
	// Doubtful reports that the members may accept the certificate anyway.
	Doubtful bool `json:"doubtful,omitempty"`
}

func (f Fault) String() string { return f.What + ": " + f.Wrong }

// checkWritable refuses if the data directory is read-only: etcd could never start.
func (d Disk) checkWritable() *Plan {
	if d.ReadOnly == "" {
		return nil
	}
	return refuse(DataReadOnly, fmt.Sprintf("%s is on a read-only file system: etcd could not run", d.ReadOnly),
		advice.Of("remount it read-write, or pass another %s", flagDataDir))
}

// checkDiskSpace refuses if a new member would fill the disk, because its etcd would exit.
func (d Disk) checkDiskSpace() *Plan {
	if d.Short == "" {
		return nil
	}
	return refuseForNow(DataNoSpace, "etcd could not run on this host: "+d.Short, "free disk space, or enlarge the disk").
		withForm(d.fullDiskForm())
}

// StepsBeforeJoin returns what has to be done before any start or repair can make this host a new member.
func (d Disk) StepsBeforeJoin() []advice.Advice {
	if d.Short == "" {
		return nil
	}
	return []advice.Advice{advice.Of("free space on etcd's disk, or enlarge it: %s.", d.Short)}
}

// checkDeliverable refuses if the decision cannot be passed to etcd. The member would be
// added and never start.
func (pre Preflight) checkDeliverable() *Plan {
	if pre.Undeliverable == "" {
		return nil
	}
	text := "cannot pass the decision to etcd: " + pre.Undeliverable
	if pre.UndeliverableForGood {
		return refuse(AnswerUndeliverable, text, "fix the problem described above")
	}
	return refuseForNow(AnswerUndeliverable, text, "make sure that the file system of that path is mounted, writable and not full")
}

// checkStartable refuses if etcd would fail on its files or settings. The member would be added
// and never start.
func (pre Preflight) checkStartable() *Plan {
	found := pre.Unstartable
	if len(found) == 0 {
		return nil
	}
	text := "etcd could not start on this host: " + joinFaults(found)
	if slices.ContainsFunc(found, func(f Fault) bool { return !f.Passing }) {
		return refuse(AnswerUndeliverable, text, "fix the problem described above")
	}
	return refuseForNow(AnswerUndeliverable, text, "provide what is missing, or correct the setting")
}

func checkAddressReachable(p Policy, others []string) *Plan {
	if own, bad := findURL(p.PeerURLs, isUndialableURL); bad {
		return refuse(AdvertiseLoopback, fmt.Sprintf("this host would advertise %s: other hosts cannot reach this address", own),
			p.addressHint("members", " (a link-local address needs its zone, http://[fe80::1%25eth0]:2380)"))
	}

	own, bad := findURL(p.PeerURLs, isLocalURL)
	if !bad {
		return nil
	}

	far, spread := findURL(others, isRemoteURL)
	if !spread {
		return nil
	}

	return refuse(AdvertiseLoopback, fmt.Sprintf("this host would advertise %s, which only this host can reach, but %s is on another host", own, far),
		p.addressHint("members", ""))
}

// addressHint explains how to give this host an address that the others can reach. The parameter remark is appended for
// a host without a secret, whose peer URL is configured by hand.
func (p Policy) addressHint(others, remark string) advice.Advice {
	if p.HasSecret {
		return advice.Of("run `elastic-etcd setup` again with the address at which the other %s reach this host, "+
			"in --hosts or as --address; without setup, pass %s=https://ADDRESS:2380", others, flagPeerURLs)
	}
	return advice.Of("pass the address at which the other %s reach this host: %s=http://ADDRESS:2380%s", others, flagPeerURLs, remark)
}

func checkScheme(p Policy, others []string, schemes ...string) *Plan {
	if len(others) == 0 {
		return nil
	}

	for _, scheme := range schemes {
		own, mine := findURL(p.PeerURLs, func(u *url.URL) bool { return u.Scheme != scheme })
		if !mine {
			continue
		}
		if _, mixed := findURL(others, func(u *url.URL) bool { return u.Scheme != scheme }); !mixed {
			return refuse(AdvertiseScheme, fmt.Sprintf("this host would advertise %s, but every other member uses %s", own, scheme),
				p.schemeHint(scheme))
		}
	}

	return nil
}

// schemeHint explains how to switch this host to the scheme of the members. A host with a secret advertises http
// only if a setting names such a peer URL.
func (p Policy) schemeHint(scheme string) advice.Advice {
	byHand := advice.Of("pass %s with %s, and configure the listen URL and certificates of etcd accordingly", flagPeerURLs, scheme)
	switch {
	case !p.HasSecret:
		return byHand
	case scheme == "http":
		return advice.Of("a host with %s uses https. To join members that use http, "+
			"adopt them with --all (docs/adopt.md), "+
			"and run `elastic-etcd setup` again with --signing-secret-file in its place; without setup, "+
			"leave out the secret, %s", flagSecretFile, byHand)
	}
	return advice.Of("remove the peer URL with http from the settings of this host, "+
		"and run `elastic-etcd setup` again; without setup, %s", byHand)
}

// checkCertificateUsable refuses a peer certificate that no member could accept.
func (pre Preflight) checkCertificateUsable() *Plan {
	return refuseCertificate(filter.Drop(pre.Certificate, func(f Fault) bool { return f.Doubtful }))
}

// checkCertificateFlawless also refuses a certificate that the members might accept. It applies before a change to a
// running cluster whose members have not seen the certificate.
func (pre Preflight) checkCertificateFlawless() *Plan {
	return refuseCertificate(pre.Certificate)
}

func refuseCertificate(found []Fault) *Plan {
	if len(found) == 0 {
		return nil
	}
	text := "the members would reject the peer certificate of this host: " + joinFaults(found)
	if !slices.ContainsFunc(found, func(f Fault) bool { return !f.Dated }) {
		return refuseForNow(PeerCertificate, text, "renew the certificate, or correct the clock of this host")
	}
	return refuse(PeerCertificate, text,
		advice.Of("issue a certificate from the peer CA for all names in %s, valid for server and client use", flagPeerURLs))
}

func (pre Preflight) checkNamesResolve() *Plan {
	if len(pre.Unresolved) == 0 {
		return nil
	}
	return refuseForNow(AdvertiseUnresolved, "this host would advertise a host name that does not resolve: "+joinFaults(pre.Unresolved),
		"add the name to DNS, or to /etc/hosts on every member; or advertise an IP address")
}

// checkRealName refuses the name localhost on a host that advertises an address for other hosts. A host has that name
// until it gets a real one, for example by DHCP at its first boot, and other new hosts have it too.
func (p Policy) checkRealName() *Plan {
	own, far := findURL(p.PeerURLs, isRemoteURL)
	if far && isLoopbackName(p.Name) {
		return refuseForNow(HostUnnamed, fmt.Sprintf("this host is called %q and would advertise %s: other hosts without a name have the same name", p.Name, own),
			advice.Of("wait until the host has its name, or give it one: hostnamectl hostname NAME; or pass %s=NAME", flagName))
	}
	return nil
}

func joinFaults(list []Fault) string { return strings.Join(mapped(list, Fault.String), "; ") }

// checkSettingsSyntax refuses to create a member from settings that have syntax errors.
func (pre Preflight) checkSettingsSyntax() *Plan {
	if len(pre.Slips) == 0 {
		return nil
	}
	return refuse(AnswerUndeliverable, "etcd would not get the intended settings: "+strings.Join(pre.Slips, "; "),
		advice.Of("correct that line, and run `systemctl daemon-reload`"))
}

// Quota is the --quota-backend-bytes of the etcd that is about to start. A member whose database is
// above its own quota raises the NOSPACE alarm, which stops the writes of all members.
type Quota struct {
	// Bytes is zero if there is no quota, or if it is unknown.
	Bytes int64 `json:"bytes,omitempty"`
	// Assumed reports that the quota is only assumed, because the program that starts etcd may set a different quota.
	Assumed bool `json:"assumed,omitempty"`
}

// ReachedBy reports whether a database of this size leaves no room for a write.
func (q Quota) ReachedBy(size int64) bool { return q.Bytes > 0 && size >= q.Bytes }

func (q Quota) String() string {
	text := fmt.Sprintf("this host's etcd has a quota of %d bytes", q.Bytes)
	if q.Assumed {
		text += " (unless its command line sets another)"
	}
	return text
}

// Warning returns a warning if etcd is about to start on a database that has reached the quota, and "" otherwise.
func (q Quota) Warning(database string, size int64) string { return q.warning(database, size).String() }

func (q Quota) warning(database string, size int64) advice.Advice {
	if !q.ReachedBy(size) {
		return nil
	}
	return advice.Of("%s has %d bytes, and %s: the cluster will accept no writes; "+
		"raise etcd's quota-backend-bytes on all hosts, or free space with `elastic-etcd maintain --nospace`", database, size, q)
}
