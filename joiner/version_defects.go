package joiner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Defect is a known bug of some etcd releases that affects membership changes, upgrades, maintenance or the
// permissions of clients. docs/reference/defects.md shows the table.
type Defect struct {
	Name       string
	During     []Operation
	Affected   []Releases
	FixedMinor Version // the first minor version without the defect, if no patch release has a fix
	Effect     string  // what happens
	Upstream   []int   // issues and pull requests of etcd-io/etcd
	Advisory   string  // the CVE of a defect that has no issue
	Workaround string  // how to avoid it
	Handling   string  // what elastic-etcd does about it
}

// Operation is an activity of a member or its operator during which a defect takes effect.
type Operation string

// The operations.
const (
	DuringAdd     Operation = "add"
	DuringPromote Operation = "promote"
	DuringUpdate  Operation = "update"
	DuringResume  Operation = "resume"
	DuringStop    Operation = "stop"
	DuringUpgrade Operation = "upgrade"
	DuringRemove  Operation = "remove"
	DuringRecover Operation = "recover"
	DuringDefrag  Operation = "defragment"
	DuringAccess  Operation = "access" // by an application, with auth enabled
	DuringUse     Operation = "use"    // while clients read and write
)

// Releases is a range of patch levels of one minor version, from From up to but not including Fixed. Fixed is negative
// if no patch release has a fix.
type Releases struct {
	Minor       Version
	From, Fixed int64
}

const notFixed = -1

func (r Releases) has(one Release) bool {
	if one.IsNewerThanSupported() {
		return r.Minor == NewestVersion() && r.Fixed == notFixed
	}

	isUnfixed := r.Fixed == notFixed || one.Patch < r.Fixed
	return one.Version == r.Minor && one.Patch >= r.From && isUnfixed
}

// String returns the range, such as "3.5.1 to 3.5.19" or "3.4".
func (r Releases) String() string {
	switch {
	case r.Fixed == notFixed && r.From == 0:
		return r.Minor.String()
	case r.Fixed == notFixed:
		return fmt.Sprintf("%s.%d and later", r.Minor, r.From)
	}
	return fmt.Sprintf("%s.%d to %s.%d", r.Minor, r.From, r.Minor, r.Fixed-1)
}

// Affects reports whether a release is known and has the defect. A release that is newer than all supported versions
// is assumed to have the defects for which the newest of them has no fix.
func (d Defect) Affects(r Release) bool {
	return r.Known() && slices.ContainsFunc(d.Affected, func(some Releases) bool { return some.has(r) })
}

// Fixed returns the first fixed release of each minor version that has one.
func (d Defect) Fixed() []string {
	var list []string
	for _, some := range d.Affected {
		if some.Fixed != notFixed {
			list = append(list, Release{some.Minor, some.Fixed}.String())
		}
	}
	return list
}

// Numbers returns the numbers of the upstream issues, such as "etcd#19557, etcd#20793", or the advisory. It returns
// "" for a defect that is known only from etcd's source code.
func (d Defect) Numbers() string {
	list := mapped(d.Upstream, func(n int) string { return fmt.Sprintf("etcd#%d", n) })
	return cmp.Or(d.Advisory, strings.Join(list, ", "))
}

// Reference returns the name of the defect, followed by its Numbers if it has any.
func (d Defect) Reference() string {
	if d.Numbers() == "" {
		return d.Name
	}
	return d.Name + ", " + d.Numbers()
}

// Defects returns all known defects. Those that a rule looks up have a function of their own.
func Defects() []Defect {
	return []Defect{
		promotionLost(),
		promotionReplayed(),
		{
			Name: "unstarted-promoted", During: []Operation{DuringPromote},
			Affected:   []Releases{{Version{3, 4}, 0, 24}, {Version{3, 5}, 0, 7}},
			Effect:     "etcd promotes a learner that has never started, which can cost the cluster its quorum",
			Upstream:   []int{15096},
			Workaround: "promote with elastic-etcd promote instead of etcdctl",
			Handling:   "promotes only a learner that is caught up with the leader's log",
		},
		removedMembersReturn(),
		updateForgetsLearner(),
		addsRefused(),
		{
			Name: "peer-stays-lost", During: []Operation{DuringAdd, DuringRemove},
			Affected: []Releases{{Version{3, 4}, 0, notFixed}, {Version{3, 5}, 0, notFixed}, {Version{3, 6}, 0, notFixed}, {Version{3, 7}, 0, notFixed}},
			Effect: "after a network failure, a member can believe that a healthy peer is lost until one of the two restarts, " +
				"and refuse membership changes (unhealthy cluster)",
			Upstream:   []int{14523},
			Workaround: "send the change to another member (etcdctl --endpoints), or restart the one that refuses it",
			Handling:   "sends the change to another member",
		},
		removalPanics(),
		{
			Name: "forced-learners", During: []Operation{DuringRecover},
			Affected:   []Releases{{Version{3, 4}, 0, notFixed}, {Version{3, 5}, 0, 25}, {Version{3, 6}, 0, 6}},
			Effect:     "--force-new-cluster keeps learners in the member list",
			Upstream:   []int{20896},
			Workaround: "remove the learners before or after the recovery: etcdctl member remove ID",
			Handling:   "nothing: it never starts etcd with this flag",
		},
		{
			Name: NestedTxnUnchecked, During: []Operation{DuringAccess},
			Affected: []Releases{{Version{3, 4}, 0, 42}, {Version{3, 5}, 0, 28}, {Version{3, 6}, 0, 9}},
			Effect: "etcd checks no permission inside a nested transaction, " +
				"so every client that can connect to the port can read and write all keys, even without a login",
			Upstream:   []int{},
			Advisory:   "CVE-2026-33343",
			Workaround: "upgrade etcd, or give certificates only to applications that may see all keys",
			Handling:   "client add tries it, and refuses a client that would get the keys of another",
		},
		{
			// etcd's changelog announces a fix for 3.5.38, 3.6.19 and 3.7.6.
			Name: "gateway-lends-login", During: []Operation{DuringUse},
			Affected: []Releases{{Version{3, 4}, 0, notFixed}, {Version{3, 5}, 0, notFixed}, {Version{3, 6}, 0, notFixed}, {Version{3, 7}, 0, notFixed}},
			Effect: "the JSON gateway takes a request without an Accept header for one of the member itself, " +
				"so a client without a login is the user that the member's certificate names",
			Upstream:   []int{},
			Workaround: "create no user whose name is the common name of a member's certificate",
			Handling:   "doctor reports such a user, and client add refuses its name",
		},
		defragCorrupts(),
		{
			Name: "watch-leaks", During: []Operation{DuringAccess},
			Affected:   []Releases{{Version{3, 4}, 0, notFixed}, {Version{3, 5}, 0, 33}, {Version{3, 6}, 0, 14}, {Version{3, 7}, 0, 1}},
			Effect:     "a client that may read one key can watch all keys that sort after it",
			Upstream:   []int{},
			Advisory:   "GHSA-xg4h-6gfc-h4m8",
			Workaround: "upgrade etcd, or give logins only to applications that may see all keys",
			Handling:   "client add and client remove warn",
		},
		{
			// etcd 3.7.5 has the same fix, but the protobuf decoder of 3.7 already turns an empty range end into none.
			Name: "range-leaks", During: []Operation{DuringAccess},
			Affected:   []Releases{{Version{3, 4}, 0, notFixed}, {Version{3, 5}, 0, 37}, {Version{3, 6}, 0, 18}},
			Effect:     "a client that may read one key can read all keys that sort after it",
			Upstream:   []int{},
			Workaround: "upgrade etcd, or give logins only to applications that may see all keys",
			Handling:   "client add and client remove warn",
		},
		{
			Name: "nospace-skips-auth", During: []Operation{DuringAccess},
			Affected: []Releases{{Version{3, 4}, 0, notFixed}, {Version{3, 5}, 0, 36}},
			Effect: "while the NOSPACE alarm is raised, every client that can connect to the port can delete keys and switch auth off, " +
				"even with a certificate that has no login. Such a client can also fill the database with leases",
			Upstream:   []int{22386},
			Workaround: "upgrade etcd, or give certificates only to applications that may change all keys",
			Handling:   "client add and client remove warn",
		},
		{
			Name: "txn-diverges", During: []Operation{DuringUse},
			Affected:   []Releases{{Version{3, 4}, 0, notFixed}, {Version{3, 5}, 0, notFixed}, {Version{3, 6}, 0, notFixed}},
			FixedMinor: Version{3, 7},
			Effect: "a transaction that writes, and reads a compacted or future revision, " +
				"fails on the member that receives it and succeeds on the others, so their data diverges permanently",
			Upstream:   []int{18667, 21432},
			Workaround: "do not specify a revision in a transaction that writes, especially not a revision from before a restore or a recovery",
			Handling:   "maintain finds the member that differs when it compares the hashes",
		},
		{
			Name: "leases-revoked", During: []Operation{DuringUse},
			Affected:   []Releases{{Version{3, 4}, 0, 31}, {Version{3, 5}, 0, 13}},
			Effect:     "a leader whose disk has stalled can afterwards revoke all leases, and with them Patroni's leader key",
			Upstream:   []int{15247},
			Workaround: "upgrade etcd, and give it a disk of its own",
			Handling:   "status reports it",
		},
		{
			Name: "password-emptied", During: []Operation{DuringUse},
			Affected:   []Releases{{Version{3, 4}, 0, notFixed}},
			FixedMinor: Version{3, 5},
			Effect:     "during an upgrade, a password that is set through a member with 3.5 is empty on the members with 3.4",
			Upstream:   []int{11943},
			Workaround: "do not add users or change passwords with etcdctl until all members run 3.5",
			Handling:   "its own commands never set a password in this way; upgrade-check warns",
		},
		fullDiskPanics(),
		defragUnsynced(),
		stopFailsRequests(),
	}
}

func promotionLost() Defect {
	return Defect{
		Name:       "promotion-lost",
		During:     []Operation{DuringAdd, DuringPromote, DuringUpgrade},
		Affected:   []Releases{{Version{3, 5}, 1, 20}},
		Effect:     "the promotion of a learner is missing in the database: after a direct upgrade to 3.6, no member starts (too many learner members in cluster)",
		Upstream:   []int{19557, 20793},
		Workaround: "run etcd 3.5.26 or later on every member before the upgrade to 3.6",
		Handling: "adds this host as a voter if there is more than one voter and --learner=always is not set; " +
			"otherwise warns. Refuses to start etcd 3.6 on data with which it would crash",
	}
}

func promotionReplayed() Defect {
	return Defect{
		Name:       "promotion-replayed",
		During:     []Operation{DuringAdd, DuringPromote, DuringResume},
		Affected:   []Releases{{Version{3, 6}, 0, 4}},
		Effect:     "a member that replays several promotions from its WAL fails to start (too many learner members in cluster)",
		Upstream:   []int{20340, 20387},
		Workaround: "run etcd 3.6.4 or later on every member",
		Handling:   "adds this host as a voter if there is more than one voter and --learner=always is not set; otherwise warns",
	}
}

func removedMembersReturn() Defect {
	return Defect{
		Name:       "removed-members-return",
		During:     []Operation{DuringAdd, DuringResume, DuringUpgrade},
		Affected:   []Releases{{Version{3, 5}, 0, 26}},
		Effect:     "removed members are listed again after the upgrade to 3.6",
		Upstream:   []int{20967},
		Workaround: "run etcd 3.5.26 or later on every member before the first one runs 3.6",
		Handling:   "refuses to start or join with etcd 3.6 while such a member is in the cluster",
	}
}

func updateForgetsLearner() Defect {
	return Defect{
		Name:       "update-forgets-learner",
		During:     []Operation{DuringUpdate},
		Affected:   []Releases{{Version{3, 4}, 0, notFixed}, {Version{3, 5}, 0, 31}, {Version{3, 6}, 0, 12}},
		Effect:     "after an update of its peer URLs, a learner is listed as a voter but does not vote, and can never be promoted",
		Upstream:   []int{21694},
		Workaround: "remove the learner and add it again",
		Handling:   "refuses to change the peer URLs of a learner",
	}
}

func addsRefused() Defect {
	return Defect{
		Name:   "adds-refused",
		During: []Operation{DuringAdd},
		Affected: []Releases{
			{Version{3, 1}, 0, notFixed}, {Version{3, 2}, 0, notFixed}, {Version{3, 3}, 0, notFixed}, {Version{3, 4}, 0, notFixed},
			{Version{3, 5}, 0, 30}, {Version{3, 6}, 0, 11},
		},
		Effect:     "etcd refuses to add a member while any voter is down, even with a quorum (unhealthy cluster)",
		Upstream:   []int{21640},
		Workaround: "start the voter, or remove it first: --join-strategy=prune",
		Handling:   "removes every dead voter before it adds this host (replace, prune); otherwise waits",
	}
}

func removalPanics() Defect {
	return Defect{
		Name:       "removal-panics",
		During:     []Operation{DuringRemove},
		Affected:   []Releases{{Version{3, 4}, 0, notFixed}, {Version{3, 5}, 0, notFixed}, {Version{3, 6}, 0, notFixed}, {Version{3, 7}, 0, notFixed}},
		Effect:     "an etcd that receives a status request during its removal can panic, and systemd restarts it",
		Upstream:   []int{21966},
		Workaround: "stop or disable its unit after the removal",
		Handling: "a command that removes a member sends it no requests meanwhile, and no permanent service polls the status. " +
			"An observation, such as that of maintain once a minute, can still coincide with a removal",
	}
}

func defragCorrupts() Defect {
	return Defect{
		Name:       "defrag-corrupts",
		During:     []Operation{DuringDefrag},
		Affected:   []Releases{{Version{3, 4}, 0, 38}, {Version{3, 5}, 0, 23}, {Version{3, 6}, 0, 5}},
		Effect:     "a member can corrupt its data if it receives a snapshot from the leader while it is defragmented",
		Upstream:   []int{20650, 20653, 20659},
		Workaround: "upgrade etcd, or defragment only while few writes arrive",
		Handling:   "maintain defragments such a member only with the operator's consent",
	}
}

func fullDiskPanics() Defect {
	return Defect{
		Name:       "full-disk-panics",
		During:     []Operation{DuringDefrag},
		Affected:   []Releases{{Version{3, 4}, 0, 35}, {Version{3, 5}, 0, 17}},
		Effect:     "a member whose disk has no room for the copy of its database panics at its next write",
		Upstream:   []int{18810},
		Workaround: "upgrade etcd, or check the free space before each defragmentation",
		Handling:   "only the member's own host defragments it, after a check of its disk, unless --assume-room is given",
	}
}

func defragUnsynced() Defect {
	return Defect{
		Name:       "defrag-unsynced",
		During:     []Operation{DuringDefrag},
		Affected:   []Releases{{Version{3, 4}, 0, notFixed}, {Version{3, 5}, 0, 37}, {Version{3, 6}, 0, 18}, {Version{3, 7}, 0, 5}},
		Effect:     "a power cut after a defragmentation can bring back the old database, on which the member may not start",
		Upstream:   []int{},
		Workaround: "upgrade etcd, or run sync on the member's host after etcdctl defrag",
		Handling:   "maintain syncs its own member's directory after a defragmentation, and every minute",
	}
}

func stopFailsRequests() Defect {
	return Defect{
		Name:       "stop-fails-requests",
		During:     []Operation{DuringStop},
		Affected:   []Releases{{Version{3, 4}, 0, notFixed}, {Version{3, 5}, 0, 18}},
		Effect:     "a stopping member fails HTTPS requests in progress, so that Patroni can demote its primary",
		Upstream:   []int{19221},
		Workaround: "upgrade etcd, or pause Patroni",
		Handling:   "times its restarts between Patroni's lease renewals",
	}
}

// FailsRequestsAtStop reports whether the etcd of a member is known not to finish the requests of its JSON gateway when
// it stops.
func (m Member) FailsRequestsAtStop() bool { return stopFailsRequests().Affects(m.release()) }

// LeavesDefragUnsynced reports whether the etcd of a member is known not to fsync the directory of its database after a
// defragmentation.
func (m Member) LeavesDefragUnsynced() bool { return defragUnsynced().Affects(m.release()) }

// DefragDefect returns the defect that makes a defragmentation risky, and whether this member has it.
func (m Member) DefragDefect() (d Defect, has bool) {
	d = defragCorrupts()
	return d, d.Affects(m.release())
}

// AddsWhileDown reports whether this etcd admits a new member, or learner, while a
// voter is down. A quorum of the resulting voters must be connected.
func (r Release) AddsWhileDown() bool { return r.hasLearners() && !addsRefused().Affects(r) }

// defects returns the known defects of a release, and the first release of the same minor version that fixes them
// all. It omits defects that no release of that minor version fixes.
func (r Release) defects() (names []string, fixed Release) {
	for _, d := range Defects() {
		for _, some := range d.Affected {
			if some.has(r) && some.Fixed != notFixed {
				names = append(names, d.Name)
				fixed = Release{r.Version, max(fixed.Patch, some.Fixed)}
			}
		}
	}
	return names, fixed
}

// Exposure is a defect and the members that have it.
type Exposure struct {
	Defect  Defect
	Members []Member
}

// Exposures returns the defects of the members whose release is known. Defects without a fixed patch release are
// omitted, because installing one would not help.
func (s Status) Exposures() []Exposure {
	var list []Exposure
	for _, d := range Defects() {
		if len(d.Fixed()) == 0 {
			continue
		}
		if some := d.affectedMembers(s.Cluster.Members); len(some) > 0 {
			list = append(list, Exposure{d, some})
		}
	}
	return list
}

func (d Defect) affectedMembers(members []Member) []Member {
	return filter.Keep(members, func(m Member) bool { return d.Affects(m.release()) })
}

// confirmedMember returns a healthy member that has the defect. An unhealthy member may be another server at an old
// address, and its answer alone must not keep this host from joining or starting. If even the answer of a healthy
// member may be forged, two such members must have the defect.
func (d Defect) confirmedMember(c Cluster) (Member, bool) {
	affected := func(m Member) bool { return d.Affects(m.release()) && c.participates(m) }
	if c.mayBeForged() && count(c.Members, affected) < 2 {
		return Member{}, false
	}
	return find(c.Members, affected)
}

// NestedTxnUnchecked names the defect that opens all keys to any client.
const NestedTxnUnchecked = "nested-txn-unchecked"
