// Code generated from internal/tools/genreasons/catalogue.txt. DO NOT EDIT.

package joiner

// Reasons of the family "Fix this host's disk" in docs/reference/troubleshooting.md.
const (
	// The data directory is corrupt, truncated, incomplete or rolled back, and etcd would crash on it.
	//
	//   - data: refuse (78). The data has damage on which etcd would crash. With --data-check=warn, the rule applies only
	//     if no WAL identifies the member, or if the start would have to change something first.
	//   - data: wait (75). The host would repair itself (self-repair), but the other members are not yet a healthy quorum
	//     that agrees, on one version of etcd.
	//   - data: refuse (78). The disk was rolled back: the leader knows of entries that this member acknowledged and its
	//     log lacks. This needs as many witnesses as data-removed.
	DataDamaged Reason = "data-damaged"

	// This host's data is damaged, or differs from that on which the other members agree. The host archives the data,
	// and joins as a new member.
	//
	//   - data: archive. The other members alone are a healthy quorum and agree, no alarm or upgrade is in progress,
	//     and the host could join again. The data is our member's, at its usual paths, and no clone, and the others
	//     have its timeline. Outvoted data has a log that ends with an entry of the current leader, and has outvoted no
	//     other member. After a start without a quorum, the hashes have been equal once. There is room for a new member,
	//     and the host has not done this within a day.
	SelfRepair Reason = "self-repair"

	// This host has left its cluster with elastic-etcd leave, so its etcd stays off.
	//
	//   - data: refuse (78). The data directory has the record of leave, with or without data.
	HostLeft Reason = "host-left"

	// The disk of the data directory or the WAL directory is not mounted. Its empty mount point would look like lost data.
	// A start waits for it for up to --timeout.
	//
	//   - data, repair, restore: refuse (75). Nothing is mounted at the mount point of the last start, or at one that
	//     systemd knows, and the directory does not contain the data of the last start. A start first waits for the disk,
	//     for up to --timeout.
	DiskNotMounted Reason = "disk-not-mounted"

	// Another etcd runs on the data directory, and a second one would wait for its lock. It may have been started by hand.
	//
	//   - data: refuse (75). An etcd holds the lock of the data directory, and the unit is about to start a second one
	//     (apply --gate). The rule does not apply to a unit that starts a container, because podman or a command of the
	//     unit replaces the old container.
	DataInUse Reason = "data-in-use"

	// The data directory belongs to another cluster than the one that answers, or to an earlier one with the same ID.
	// Once a start has found that the histories differ, later starts are refused too, unless you pass --data-check=warn.
	//
	//   - data: refuse (78). Nothing confirms the cluster to which the data belongs, and another cluster answers:
	//     on two hosts, or on one over verified TLS. That cluster belongs to the token, or lists our peer URLs, or answers
	//     at most of the configured addresses.
	//   - data: refuse (78). The token's cluster has no quorum, one of its members lists our peer URLs over verified TLS,
	//     and no member of the data's cluster answers. Without TLS the host waits 4 s for an election, and then resumes
	//     with a warning.
	//   - data: refuse (78). For 4 s, the log is committed further than that of the leader, so it is from an earlier
	//     bootstrap at the same addresses. This needs as many witnesses as data-removed.
	//   - data: refuse (78). A quorum of the voters contradicts a key of the database in the same way, or has not reached
	//     its revision. Without TLS, two hosts must give the member list, and the data must know one of them.
	//   - data: refuse (78). An earlier start has recorded one of those two proofs. The record ends with the member's
	//     removal, a repair, a recovery, a restore, or a quorum that has the database's newest key. --data-check=warn
	//     overrides the proofs and their record.
	//   - repair: refuse (78).
	//   - data: wait (75). The keys differ, and the host would repair itself (self-repair), but the other members are not
	//     a healthy quorum yet.
	//   - data: wait (75). No quorum confirms the keys, and the data has the IDs of this host's member, but not the
	//     timeline that the host has recorded. This does not apply to the data of a single voter, to a recovery, or with
	//     --data-check=warn.
	DataForeign Reason = "data-foreign"

	// A package started etcd when it was installed, and left the data of a single-member cluster at localhost. Debian's
	// etcd-server does that on every host.
	//
	//   - data: refuse (78). No quorum of the data's cluster answers. The data has one member, at a loopback address,
	//     and was not bootstrapped under our token. This host advertises another address or none, and is configured for a
	//     larger cluster.
	DataPackaged Reason = "data-packaged"

	// The member of this data directory runs at another address, so the disk was copied. A known copy is refused even
	// while the original is down. Or the data of this host is at another path than the settings name.
	//
	//   - data: refuse (78). Our member is listed with other peer URLs, and runs there.
	//   - data: refuse (75). This host does not have its peer address, and our member answers there. The start records
	//     that.
	//   - data: refuse (78). An earlier start has recorded that the data is a copy, and the original does not answer now.
	//   - data: refuse (78). The data directory is empty, and the last start used another data directory or WAL directory.
	//   - data: refuse (78). The last start used another directory, which has a longer log of the same member.
	//   - promote, hold, upgrade: refuse (78). No etcd runs on the data directory, and its member answers on another host.
	//     hold exits with 0, and takes no lock.
	DataElsewhere Reason = "data-elsewhere"

	// The data of this host has to be archived, but three archives from the last 30 days exist, the disk has no room
	// for a new member (see data-no-space), or a directory cannot be renamed, such as a mount point. Nothing is moved.
	// Archives from power-offs in a group do not count towards the three.
	//
	//   - data, repair, restore: refuse (78). The data would be archived, but three archives from the last 30 days exist,
	//     or the disk would have no room for a new member beside it, or a directory cannot be renamed because it is a
	//     mount point or its parent is not writable.
	//   - data: wait (75). The member has left a group, and the disk has no room for a new member beside its data,
	//     or the data cannot be renamed. Archives from power-offs (member.left-*) do not count towards the three.
	DataUnarchivable Reason = "data-unarchivable"

	// The cluster removed the member of this data directory, and the data is not archived automatically: with
	// --stale-data=refuse, with the strategy prepare, if the member was outvoted, or, except in a group, if Restart= has
	// caused this start right after the removal.
	//
	//   - data: refuse (78). The member was outvoted before its removal, and the host may not repair itself (self-repair).
	//     It waits (75) for a condition that can pass.
	//   - data: refuse (78). The same as data-removed, but with --stale-data=refuse or the strategy prepare.
	//   - data: refuse (78). The same as data-removed, but the member was removed while it ran, and Restart= has caused
	//     this start. This does not apply in a group.
	DataStale Reason = "data-stale"

	// The data directory is on a read-only file system.
	//
	//   - change, restore: refuse (78). The data directory or the WAL directory is, or would be created, on a read-only
	//     file system.
	DataReadOnly Reason = "data-read-only"

	// The disk lacks the room for a new member, a restore or a defragmentation. Or the cluster's data exceeds the quota of
	// a new member.
	//
	//   - change, restore: refuse (75). There is no room for the database and the WAL of the new member.
	//   - join: refuse (78). The database of the cluster has reached the quota of this host's etcd, but not the quota of
	//     the members.
	//   - defrag: refuse (75). The disk lacks room for the data in use, a fifth more, and a WAL file.
	DataNoSpace Reason = "data-no-space"

	// The decision could not be passed to etcd, or etcd could not start with it, so nothing is changed.
	//
	//   - change: refuse (75). A test file as large as the drop-in or environment file cannot be written into the same
	//     directory. Or /run/systemd has less than the 16 MB that a reload needs. Or standard output is closed or has no
	//     reader.
	//   - change: refuse (75). A script or a container would not pass the decision on to etcd. Or the configuration has
	//     changed since systemd read it, and is now invalid (apply --gate).
	//   - change: refuse (78). One of those causes is permanent, such as a missing permission.
	//   - change: refuse (78). The host has no data, and its wrapper cannot be analyzed and lacks --wrapper-passes-env,
	//     or its container has no volume for the data.
	//   - change: refuse (78). A line that sets the name, a directory or a URL of the member has a trailing comment,
	//     a $VARIABLE or similar shell syntax.
	//   - change: refuse (78). etcd would fail on its files or settings.
	//   - change: refuse (75). The same, but only a file, a user or an address is missing.
	AnswerUndeliverable Reason = "answer-undeliverable"

	// A step kept failing until the timeout (75), or in a way that no retry can fix (78).
	//
	//   - any: wait (75). A step kept failing until the timeout. It is retried even if the disk is full (ENOSPC, EDQUOT)
	//     or failing (EIO).
	//   - any: refuse (78). A step failed permanently, for example on a directory that is not writable, or on a link that
	//     is not followed.
	StepFailed Reason = "step-failed"
)

// Reasons of the family "Fix a name or address" in docs/reference/troubleshooting.md.
const (
	// This host would advertise an address that other hosts cannot reach, such as etcd's default localhost, or an
	// unspecified, multicast or link-local one. A cluster that is all on one host only gets a warning.
	//
	//   - change, restore: refuse (78). One of our peer URLs is a loopback address, unspecified or localhost, and a member
	//     that has run is on another host. Or it is multicast, or IPv6 link-local without a zone. A cluster that is all on
	//     one host only gets a warning.
	//   - change: refuse (78). This host would be one of several initial members, and was given an unspecified peer URL or
	//     none (etcd's default is http://localhost:2380). An explicit loopback address is accepted.
	//   - restore: refuse (78). No peer URL is configured. The default is accepted for the snapshot of a single member on
	//     localhost, unless the settings expect more hosts.
	AdvertiseLoopback Reason = "advertise-loopback"

	// This host would advertise http among members that all use https, or the reverse.
	//
	//   - change: refuse (78). One of our peer URLs has another scheme than all members that have run. A mixed cluster
	//     accepts both.
	//   - change: refuse (78). One of our peer URLs is https, nothing answers, and all registrations are http, which this
	//     host does not contact. Or our member would switch back to http while all others use https.
	AdvertiseScheme Reason = "advertise-scheme"

	// A host name in the peer URLs of this host does not resolve.
	//
	//   - change, restore: refuse (75).
	AdvertiseUnresolved Reason = "advertise-unresolved"

	// This host is still called localhost, and other new hosts would join under the same name.
	//
	//   - change: refuse (75). Our name is localhost, and one of our peer URLs is meant for other hosts. The name is
	//     allowed for the only initial member, or for one in a list.
	HostUnnamed Reason = "host-unnamed"

	// A running member or an initial member has the name of this host. Or the list has its name with other URLs, or one of
	// its URLs with another name.
	//
	//   - join: refuse (78). A running member has our name.
	//   - none: refuse (78). Another registration has our name or one of our URLs.
	//   - list: refuse (78). The list has our name with other URLs, or one of our URLs with another name. Or our name or
	//     URLs have changed since we registered, and our etcd has not run yet.
	NameInUse Reason = "name-in-use"

	// An etcd already runs at the peer URLs of this host. It has another data directory, belongs to another cluster,
	// or runs on another host with the same address.
	//
	//   - join: refuse (78). A member with exactly our peer URLs runs, or an etcd of another cluster answers at one of
	//     them. An unreachable member is considered running once the others have reported it as their leader for 10 s
	//     within one term.
	OwnURLsInUse Reason = "own-urls-in-use"

	// A running member has one of the peer URLs of this host.
	//
	//   - join: refuse (78).
	URLsInUse Reason = "urls-in-use"

	// Another member has a peer URL of this host.
	//
	//   - data: refuse (78). The same as data-moved, but our peer URLs belong to another member: this disk was put into
	//     that member's host.
	//   - join: remove a member. A dead member has some of our peer URLs, and the strategy is replace or prune.
	//   - join: refuse (78). The same, with another strategy.
	URLsHeld Reason = "urls-held"

	// A member or another initial member is listed at an address that other hosts cannot reach, or no peer port answers
	// this host.
	//
	//   - join, none: refuse (78). Before a change or a registration: a member or initial member on another machine has a
	//     loopback, unspecified, multicast or zoneless link-local address. A host that is already listed is refused only
	//     if it reaches no started member. replace and prune remove a dead one first.
	//   - change: wait (75). Before a join: the members run, but none answers this host at its peer port.
	MemberUndialable Reason = "member-undialable"

	// The peer URL of a member contains a comma, a quote or white space, which --initial-cluster cannot represent.
	//
	//   - join: refuse (78).
	MemberUnlistable Reason = "member-unlistable"
)

// Reasons of the family "Fix access" in docs/reference/troubleshooting.md.
const (
	// The cluster has authentication enabled, and no user is configured. If there is a client certificate, its common name
	// is not a user with the role root.
	//
	//   - change, none: refuse (78). An etcd requires a user, and none is given.
	AuthRequired Reason = "auth-required"

	// The user is unknown, its password is wrong, or it lacks the role root. The exit status is 75 if apply --standby
	// retries a password that was valid before.
	//
	//   - change, evict: refuse (78). The cluster does not permit our user to change its members, even if it is full.
	//     A host with data resumes at its old peer URLs.
	//   - none: refuse (78). An etcd rejects our user.
	//   - none: wait (75). The same, with apply --standby and a password that was valid before.
	AuthFailed Reason = "auth-failed"

	// TLS to the members fails, because of an unknown CA, a wrong name or a rejected client certificate. The exit status
	// is 75 if only a date is wrong.
	//
	//   - none: refuse (78). TLS to a member fails, and no client port reports that it has no quorum.
	//   - none: wait (75). The same, but only a date is wrong. That includes a server that hangs up or gives no reason
	//     while this host's certificate is out of date.
	TLSFailed Reason = "tls-failed"

	// The members would reject the peer certificate of this host. The exit status is 75 if only a date is wrong, or during
	// a rotation of the secret.
	//
	//   - change, restore: refuse (78). We advertise https, and etcd's peer certificate is unreadable, does not match its
	//     key, names no host of our peer URLs, or is not for both server and client auth.
	//   - change: refuse (78). The certificate lacks one of those hosts, or is not signed by our peer CA, and it could not
	//     be tested against the running members.
	//   - change, restore: refuse (75). That certificate has expired, or is not valid yet.
	//   - change: refuse (78). Before a join: the leader or most running members reject a probe of their peer ports
	//     that uses the peer certificate of this host's etcd, or this host's etcd would not accept their certificates.
	//     The exit status is 75 if the cause is a date.
	//   - change: refuse (75). Before a join: a member that is alive signs with a secret that this host does not have,
	//     as during a rotation.
	PeerCertificate Reason = "peer-certificate"
)

// Reasons of the family "Find or bootstrap the cluster" in docs/reference/troubleshooting.md.
const (
	// This host has no data, and no source of members is given.
	//
	//   - none, leave, evict, hold, upgrade: refuse (6).
	NotConfigured Reason = "not-configured"

	// Members answer, but they have no quorum. Nothing is changed without one.
	//
	//   - none: wait (75). A member that has run before answers, but has no quorum.
	//   - data: wait (75). Our member has left a group, and the members that answer have no quorum. etcd does not start.
	//   - list: wait (75). A server that has run answers, and its cluster has none of the tokens in our bootstrap record.
	//   - promote, leave, evict, hold, upgrade: wait (75).
	//   - repair: wait (75). The others have no quorum, as is always so in a cluster of two. repair never replaces the
	//     data with a new cluster.
	ClusterNoQuorum Reason = "no-quorum"

	// No member answers. An address that accepts connections without answering can also prevent a bootstrap, because a
	// cluster may run there.
	//
	//   - none: wait (75). No member answers, and this host is not an initial member.
	//   - data: wait (75). Our member has left a group, and no member answers. The host names the last voter and waits for
	//     it. etcd does not start.
	//   - list: wait (75). This host is in the list. Earlier in this run, a cluster with members outside of the list
	//     answered, or a server denied access.
	//   - list: wait (75). This host is in the list, and has other sources of members. A host accepts a connection but
	//     does not answer, and --unrelated does not name it. If that port closes, the waiting period of founder-watch
	//     starts again.
	//   - none: wait (75). This host would register as an initial member, and a configured address of a host that is not
	//     registered accepts a connection and does not answer.
	//   - none: wait (75). No member answers, and a placeholder in the token shows that a cluster uses it.
	//   - none: wait (75). The token has free slots, but earlier in this run it was full or a cluster answered. Or a
	//     server at a registered address denies access or, with --group or a secret, hangs.
	//   - leave, evict, hold, upgrade, repair: wait (75).
	ClusterUnreachable Reason = "unreachable"

	// The sources of members lead to two clusters, and nothing says which one is meant.
	//
	//   - join: refuse (78). Two clusters answer, and the initial members of our token bootstrapped neither.
	//   - join: wait (75). With --group, a restored cluster is the successor of the token's cluster, and a member of the
	//     old cluster or of a second successor answers too, with or without a quorum. A cluster whose keys cannot be read
	//     has the same effect, unless --unrelated names it.
	//   - leave, evict, hold, upgrade: refuse (78). This host has no data, and its sources lead to two clusters.
	ClustersAmbiguous Reason = "clusters-ambiguous"

	// Two sets of hosts give contradicting member lists of one cluster, and neither is more credible. One of them may be
	// an unrelated server that has taken over an old address.
	//
	//   - join, repair: wait (75). Two lists contradict each other, and neither is more credible.
	ListsDiffer Reason = "lists-differ"

	// The addresses of the initial members lead to a cluster that they did not form. An address probably has a new owner.
	//
	//   - join: wait (75). The registrations of the token lead to a cluster whose ID is not derived from its initial
	//     members, and no configured address leads there. If it runs at our peer URLs, the reason is own-urls-in-use.
	//   - join: wait (75). A bootstrap list leads to such a cluster, and fewer than half of the listed hosts are its
	//     members. A recovered cluster is accepted if the list contains all its members.
	ClusterForeign Reason = "cluster-foreign"

	// This host may bootstrap from a list, but also has other sources of members, such as --endpoints, or a record of
	// former members that the list lacks. The listed hosts cannot speak for members outside of the list, so the host first
	// watches whether one answers.
	//
	//   - list: watch (75). This host has other sources of members or knows unlisted ones, has not yet recorded a cluster
	//     token, and has not yet watched for all of --dead-after.
	InitialMemberWatch Reason = "founder-watch"

	// Not all other listed hosts have shown that they have no data. A silent host may have the cluster's data, so no time
	// ends this wait.
	//
	//   - list: wait (75). Another listed host does not prove that it is empty, has another secret, or has not yet
	//     recorded the same cluster token. Or a host that has data has contacted this one.
	InitialMembersUnproven Reason = "founders-unproven"

	// This host has no data, but has had a cluster. It neither bootstraps an empty one from its list, nor lets the others
	// do so.
	//
	//   - list: wait (75). This host has a record of its membership, a used bootstrap record, or snapshots in its
	//     directory or its bucket, and no permit for a fresh start. A directory that is not mounted, or a bucket that does
	//     not answer, counts as one with snapshots.
	InitialMemberHasPast Reason = "founder-has-past"

	// Another cluster answers at the address of an initial member, or the listed hosts have different lists.
	//
	//   - none: wait (75). The same as found, but a server has another member list.
	//   - list: wait (75). A listed host has another list or another configured cluster token. Or it runs an etcd whose
	//     cluster has not formed, and has none of the tokens in our bootstrap record.
	InitialMembersDiffer Reason = "founders-differ"

	// The cluster is to be bootstrapped from a list, and this host is not in that list.
	//
	//   - list: wait (75).
	InitialMemberNotListed Reason = "founder-not-listed"

	// This host is an initial member whose etcd may have run before, so it does not bootstrap again. It may have lost its
	// disk.
	//
	//   - none: wait (75). One of the slots is ours, but this host has no valid bootstrap record, or a member shows that
	//     its etcd has run.
	//   - list: wait (75). Our bootstrap record has the token of a running etcd, but that member shows that our etcd has
	//     run.
	//   - none: refuse (78). detach --new finds that a former member may still run.
	InitialMemberLostDisk Reason = "founder-lost-disk"
)

// Reasons of the family "No safe or permitted change yet" in docs/reference/troubleshooting.md.
const (
	// The cluster has as many members as it may have, and none of them can be removed.
	//
	//   - join: refuse (75). The number of members, including learners, has reached the size that resize has stored or,
	//     failing that, --cluster-size. No member is dead, or the strategy removes none, or there would be no free slot
	//     even after removing one dead voter and all dead members that never voted.
	//   - join: wait (75). The same, with apply --standby.
	ClusterFull Reason = "full"

	// A change of the membership is needed, and the strategy prepare makes none.
	//
	//   - data: refuse (78). The same as data-moved, but with the strategy prepare.
	//   - join: refuse (78). The strategy is prepare, and the cluster has no entry for this host.
	NotPrepared Reason = "not-prepared"

	// This host was a member and lost its data, and the strategy never removes a member.
	//
	//   - join: refuse (78). The same as former-self, but with the strategy add or prepare.
	FormerSelfKept Reason = "former-self-kept"

	// Another host is changing the membership, or holds the restart lock. Only one host at a time may do either.
	//
	//   - join, promote, leave: wait (75). Another host holds the membership lock, and has neither finished its change
	//     nor let the lock expire. That applies even if its unreachable member has our name, URL or data. Or the lock is
	//     unreadable or implausibly long, in which case the message says which key to delete.
	//   - evict: wait (75). Another host changes the membership, or is about to start this member.
	//   - hold, upgrade: wait (75). Another host holds the restart lock, or changes the membership.
	//   - power-off: wait (75). Another host holds the membership lock for a removal, and has renewed it within 20 s,
	//     or is leaving with a healthy member. Or the membership lock is unreadable.
	JoinInFlight Reason = "join-in-flight"

	// The cluster already has a learner, which must become a voter first. etcd permits one learner at a time.
	//
	//   - join: wait (75). This host is to be a learner, and another one is alive, or is dead and the strategy removes
	//     none.
	//   - join: wait (75). The cluster is full, and one of its members is a live learner that can be promoted once it has
	//     caught up, and that has not stalled for all of --dead-after.
	//   - power-off: wait (75). This host is the last voter, a learner replicates from the leader, and less than 10 s have
	//     passed.
	LearnerInFlight Reason = "learner-in-flight"

	// A member may be dead, and this host must observe it for all of --dead-after under one leader to be sure. Or members
	// answer without a quorum, and an election may be in progress.
	//
	//   - join, promote, evict: watch (75). The decision depends on a member that is unreachable, but not yet for all of
	//     --dead-after.
	//   - data: watch (75). Our member has left a group, and a member that answers is still listed with a peer URL of this
	//     host.
	//   - repair: watch (75). The former member of this host has not yet been unreachable and stalled for all of
	//     --dead-after.
	//   - power-off: watch (75). A voter is unreachable, and the remaining voters would have no quorum while it is listed.
	//     Or it will be considered dead within seconds, and less than 10 s have passed.
	WatchMembers Reason = "watch-members"

	// Only the leader knows how much of the log each member has, and this host cannot read that from the leader.
	//
	//   - join, promote, evict: wait (75). A member other than the leader is unreachable, the decision depends on it,
	//     and the leader's progress is unreadable.
	//   - join: wait (75). The cluster is full and the progress is unreadable. A learner may still catch up, or the leader
	//     is unreachable and the strategy is replace or prune.
	//   - join: wait (75). An unnamed entry that this run did not add has exactly our peer URLs, and the progress is
	//     unreadable. It may have run and lost its log, and etcd would panic.
	NoEvidence Reason = "no-evidence"

	// The healthy voters would not be a quorum after the change. A restart waits until all other voters are healthy,
	// unless its member is outvoted, and an upgrade until all other members are. During the alarm NOSPACE, restart also
	// waits for this host's time slot.
	//
	//   - join, promote, leave, evict: wait (75). The healthy voters would not be a quorum after the change.
	//   - hold: wait (75). Another voter is not healthy, or the leader does not report which voters are. Or the other
	//     voters would have no quorum until a joining host can vote. Or the alarm NOSPACE is raised, and restart waits for
	//     this host's time slot.
	//   - upgrade: wait (75). Another member, voter or not, is not healthy. Or the cluster has three or more voters,
	//     and would have no quorum without this host.
	//   - power-off: wait (75). The other healthy voters would not be a quorum after the removal of this host.
	QuorumAtRisk Reason = "quorum-at-risk"

	// A member accepts connections without answering, and a joining etcd before 3.6 would wait for it forever.
	//
	//   - join: wait (75). The same as hanging-dead, but with the strategy add or prepare, and this host's etcd is older
	//     than 3.6.
	MemberHangs Reason = "member-hangs"

	// The etcd of a member admits no new member while a voter is down, and the strategy add removes none.
	//
	//   - join: wait (75).
	AddBlocked Reason = "add-blocked"

	// The cluster has one voter, and would stop serving from the moment when a second voter is added until that voter
	// starts.
	//
	//   - join: refuse (78). The cluster has one voter, and this host is not allowed or not able to join as a learner.
	OneToTwo Reason = "one-to-two"

	// The members hold different data, and etcd serves no client.
	//
	//   - join, upgrade: refuse (78). A member has raised the alarm CORRUPT, so it is unknown whose data is right.
	//     A member may still leave.
	AlarmCorrupt Reason = "alarm-corrupt"

	// The members have different data. A new member gets its data from the leader, and could give a majority to the wrong
	// data.
	//
	//   - join: wait (75). The leader is outvoted, or members differ and no quorum agrees with it.
	MembersDiffer Reason = "members-differ"
)

// Reasons of the family "Versions" in docs/reference/troubleshooting.md.
const (
	// The etcd of this host would crash the members, or would not start. A new host needs the cluster's minor version or
	// the next one, and a member may be at most one minor version ahead. In a group, a host also waits for the conditions
	// of an upgrade. restore refuses a snapshot of a newer etcd.
	//
	//   - data: refuse (78). Our member is listed or no quorum answers, and our etcd is more than one minor version newer
	//     than the cluster. Without a quorum, it is compared with a trusted member that answers. An older or unknown
	//     version only gets a warning.
	//   - data: refuse (78). The cluster has no version, or reports 3.0 because its initial members were never all up,
	//     and our etcd is more than one minor version newer than a member that replicates from the leader.
	//   - join: refuse (78). Our etcd has neither the cluster's minor version nor the next one. If the cluster reports
	//     3.0, it is compared with the servers that answer, and an initial member that starts late needs a version that
	//     can bootstrap with all of them.
	//   - data, join, upgrade: refuse (78). The etcd is 3.6 or later, and would exit at startup because our data or a
	//     member still has keys, users or roles of the v2 API.
	//   - data: refuse (78). The etcd, such as 3.7.3, would crash on an entry of etcd 3.5 or older that follows the last
	//     raft snapshot in our log.
	//   - join: wait (75). With --group: our etcd is older than the cluster or than all running members, or it is two
	//     minor versions newer, or it has the next minor version and a condition of the upgrade does not hold.
	//   - upgrade: refuse (78). The new version is more than one minor version newer than the cluster, or it is older and
	//     no downgrade is enabled.
	//   - upgrade: refuse (78). The new etcd would exit because of a setting of this host, or would ignore one that has an
	//     effect.
	//   - restore: refuse (78). The snapshot is from a newer etcd than this host has, or no installed package of etcd fits
	//     it.
	VersionSkew Reason = "version-skew"

	// The version of this host's etcd is unknown. The exit status is 75 if etcd is slow to report it, or is being
	// installed.
	//
	//   - join: refuse (78). The version is unknown before a change, or before a start as a listed member. An initial
	//     member that starts late is exempt.
	//   - join: wait (75). The same, but this run knew the version earlier. Or etcd --version timed out (after 5, 10 and
	//     20 s), was killed, or could not be started for lack of memory or processes.
	//   - data, join: wait (75). This host runs the packages of etcd, and the one that it needs is not installed.
	//   - upgrade: refuse (78). There is no --to, and no etcd reports its version.
	//   - upgrade: wait (75). The same, because etcd --version is slow.
	//   - upgrade: wait (75). The new version is another minor version, and a member that may have a harmful defect does
	//     not report its version.
	//   - upgrade: wait (75). The minor version changes, and our etcd may run, but does not report its version.
	VersionUnknown Reason = "version-unknown"

	// The cluster has not agreed on a version yet, or no member reports it.
	//
	//   - join: wait (75). The cluster has no version yet. Or, with --etcd-version=any, no member reports one and support
	//     for learners matters. Or the cluster reports 3.0, and our etcd is one minor version newer than its servers.
	//   - upgrade: wait (75). The cluster has no version, or its version is still older than the one that all members run.
	VersionUndecided Reason = "version-undecided"

	// A downgrade of the cluster is in progress, so no host may join. The exit status is 78 if this host got the older
	// etcd too early.
	//
	//   - data: refuse (78). Our member is listed, a downgrade is enabled, and our etcd is older than the cluster's
	//     current version. etcd prepares a downgrade only while all members run the newer version.
	//   - join: wait (75). A downgrade is enabled, as etcd 3.5 and later report on their peer ports.
	//   - upgrade: wait (75). A downgrade is enabled, and the cluster or our data is not ready for the older version,
	//     or the new version is above its target.
	VersionDowngrade Reason = "version-downgrade"

	// This start, join, upgrade or defragmentation would trigger a known defect of etcd, such as removed-members-return,
	// update-forgets-learner, promotion-lost or defrag-corrupts.
	//
	//   - data, join: refuse (78). removed-members-return: our etcd is 3.6 or later, and a member that replicates from
	//     the leader runs a 3.5 before 3.5.26. Without a quorum, any member that answers and that our data lists is
	//     considered.
	//   - data, promote: refuse (78). update-forgets-learner: our member is a learner whose peer URLs would be updated.
	//   - data: refuse (78). promotion-lost: our etcd is 3.6 or later, and its database lists two or more learners,
	//     one of which is a voter.
	//   - upgrade: refuse (78). A member runs an older minor version with a defect that harms the upgrade, or our data has
	//     lost promotions.
	//   - defrag: refuse (78). defrag-corrupts: our member has it, and --defrag-despite does not accept that.
	EtcdDefect Reason = "etcd-defect"

	// --learner=always is given, and the cluster is older than 3.4.
	//
	//   - join: refuse (78).
	NoLearners Reason = "no-learners"
)

// Reasons of the family "After a recovery" in docs/reference/troubleshooting.md.
const (
	// The cluster was recovered from another member's data, and this host still has the old data. With other such hosts it
	// could form the old cluster again, and accept writes that the recovered one never gets.
	//
	//   - data: refuse (78). A trusted member, with or without a quorum, does not list our member, and has a recovery
	//     marker that excludes our member or names no member. With enough witnesses, the reason is data-removed.
	//   - data: refuse (78). The recovery marker does not exclude our member, but a quorum confirms a member list that
	//     lacks a quorum of our data's voters. Those may have joined after the survivor's last log entry. No confirmed
	//     list contains our member. With enough witnesses, this is data-removed too.
	//   - data: refuse (78). A member of another cluster has the recovery marker of a restore that excludes our member,
	//     and no quorum of our data's cluster answers.
	RecoveredWithoutUs Reason = "recovered-without-us"

	// Two members were recovered or restored separately, and each serves alone. Each may have writes that the other lacks.
	//
	//   - data: refuse (78). The same as recovered-without-us or data-removed, and the list has a member that our data has
	//     removed. A removed member never returns, so the cluster's history must have split in two.
	//   - data: refuse (78). Our data was restored from a snapshot, and no quorum of its cluster answers. Another cluster
	//     was restored from the same original cluster, or the original has a quorum again. Before the first start,
	//     any cluster at a configured address is enough.
	RecoveredTwice Reason = "recovered-twice"

	// The cluster may have been recovered or restored without this host, and this host cannot read the recovery marker
	// that would say so. The cause is authentication, TLS, an alarm or an unreachable client port.
	//
	//   - data: wait (75). The recovery marker is unreadable. A member list of our cluster lacks a quorum of our data's
	//     voters, and has at most one member that our data knows or has removed.
	//   - data: wait (75). The recovery marker is unreadable. Another cluster answers at an address from our data or
	//     settings, its ID does not show several initial members, and --unrelated names neither it nor the address.
	RecoveryUnclear Reason = "recovery-unclear"

	// A recovery plan is confirmed on this host, but other old members run. The exit status is 78 if they have a quorum.
	//
	//   - data: refuse (78). The same as recovery-forced, but a quorum of the cluster answers.
	//   - data: refuse (75). The same, but too few of the members that our data lists confirm that quorum.
	//   - data: refuse (75). The same as recovery-forced, but after 4 s another old member still runs without a quorum.
	//     Its data may be newer.
	RecoveryNotLost Reason = "recovery-not-lost"

	// recover collect has read the data of this host, and no quorum answers. With other old members, this host could form
	// the old cluster again beside the recovered one.
	//
	//   - data: wait (75).
	RecoveryPending Reason = "recovery-pending"

	// The cluster was recovered on one host, and takes no writes until recover has finished there.
	//
	//   - join, upgrade: wait (75).
	RecoveryUnfinished Reason = "recovery-unfinished"
)

// Reasons of the family "A command declined" in docs/reference/troubleshooting.md.
const (
	// No etcd has started on the data directory yet, or it does not answer at its new address yet.
	//
	//   - promote: wait (75). The data directory has no WAL. Or the member is a voter that has moved, and its etcd does
	//     not answer yet.
	PromoteNotStarted Reason = "promote-not-started"

	// The cluster does not list the member of this host.
	//
	//   - promote: refuse (78).
	PromoteNotMember Reason = "promote-not-member"

	// The learner has not caught up with the leader's log yet.
	//
	//   - promote: wait (75). The learner is not caught up at this moment, even if it was earlier. That is stricter
	//     than etcd, which checks only once that a learner has nine tenths of the log. The membership lock is renewed,
	//     unless the learner makes no progress for all of --dead-after.
	PromoteBehind Reason = "promote-behind"

	// There is no free slot for the learner among the voters.
	//
	//   - promote: wait (75). The member to be replaced is alive again, and no other voter is dead. Or the strategy is
	//     add or prepare, and this host was not added to replace a certain member. The host releases the membership lock
	//     first.
	PromoteFull Reason = "promote-full"

	// This host is the last voter.
	//
	//   - leave: refuse (78).
	//   - power-off: save a snapshot, and stay a member.
	LeaveLast Reason = "leave-last"

	// It is unclear which member belongs to this host. Its data or its settings name a member that has another name or
	// address, or that runs on another machine.
	//
	//   - leave: refuse (78). This host has no data, and the member with its peer URLs has another name, or the URLs are
	//     etcd's default. Or its data belongs to a member with other peer URLs, and no etcd runs on it.
	//   - leave: refuse (78). Our member answers or replicates from the leader, but no etcd runs on this host's data,
	//     or the etcd that runs on it is not at the listed address. One of two hosts has a copy of the data.
	//   - leave: refuse (78). This host has no data, and the member with its peer URLs is alive, but this machine neither
	//     has its address nor listens as that member. The settings were probably copied. Such a member is removed only
	//     once it is dead.
	//   - leave: wait (75). Our member is alive, is listed on another host, and does not answer. The etcd here may run on
	//     a copy of its data.
	LeaveUnclear Reason = "leave-unclear"

	// The member is not dead, and evict removes only dead members.
	//
	//   - evict: refuse (78). The member answers, replicates from the leader, or runs on the data directory of this host.
	EvictAlive Reason = "evict-alive"

	// No member has the given name or ID. It may have been removed already.
	//
	//   - evict: refuse (78).
	EvictUnknown Reason = "evict-unknown"

	// Several members have the given name.
	//
	//   - evict: refuse (78).
	EvictAmbiguous Reason = "evict-ambiguous"

	// The etcd of this host must not stop, and waiting does not help. Usually the cluster has no quorum without it,
	// as with one or two voters. Or the cluster cannot store the membership lock, or it is unclear which member belongs to
	// this host.
	//
	//   - hold: refuse (78). All voters are healthy, yet there would be no quorum without this one, as in a cluster of one
	//     or two that no host is joining. Or the cluster cannot store the membership lock.
	//   - hold, upgrade: refuse (78). It is unclear which member belongs to this host.
	HoldRefused Reason = "hold-refused"

	// The member of this host is not defragmented, because it is a learner or does not run, an alarm is raised, there are
	// fewer than three voters, or the cluster cannot store the membership lock. In the log and in JSON, this code is the
	// detail of the reason hold-refused.
	//
	//   - defrag: refuse (75). Our member is a learner or does not run on this data directory, or an alarm is raised.
	//   - defrag: refuse (78). There are fewer than three voters, and --defrag-despite does not accept that. Or the
	//     cluster cannot store the membership lock.
	DefragRefused Reason = "defrag-refused"

	// An etcd runs on the data directory, and repair knows no unit with which it could stop and start it.
	//
	//   - repair: refuse (78).
	RepairRunning Reason = "repair-running"

	// --members names only members of other hosts.
	//
	//   - repair: refuse (78).
	RepairOtherHost Reason = "repair-other-host"

	// Without --yes, repair only shows what it would do.
	//
	//   - repair: refuse (78). All checks pass, and --yes is not given.
	RepairUnasked Reason = "repair-unasked"

	// An etcd of the former cluster runs or may run, here or elsewhere, so restore does not create a new cluster.
	//
	//   - restore: refuse (78). An etcd runs on the data of this host, or one of the former cluster answers, with or
	//     without a quorum.
	//   - restore: refuse (78). A server at an address from the data, the snapshot or a source denies access or hangs,
	//     and is not known to be of another cluster. --unrelated excludes it.
	//   - restore: refuse (78). Another cluster at such an address was restored from the former one.
	//   - restore: refuse (78). With --group, a successor of the token's cluster answers at a registered address.
	//   - restore: refuse (75). One of the last three rules applies, but the server only hangs, or the other cluster's
	//     recovery markers or keys are unreadable.
	RestoreRunning Reason = "restore-running"

	// This host has data, which restore archives only with --yes.
	//
	//   - restore: refuse (78).
	RestoreUnasked Reason = "restore-unasked"
)

// Reasons of the family "Progress, nothing to do" in docs/reference/troubleshooting.md.
const (
	// The cluster lists this host's member, so etcd starts on its data.
	//
	//   - data: resume. The cluster lists our member with our peer URLs.
	ResumeMember Reason = "resume-member"

	// An etcd already runs on the data directory, so nothing is changed.
	//
	//   - data: resume. An etcd holds the lock of the data directory.
	ResumeRunning Reason = "resume-running"

	// No quorum confirms this host's membership, so etcd starts on its data and learns from its peers whether it is still
	// a member. That is safe, because etcd takes no writes without a quorum, and after a power cut one host has to start
	// first. The exceptions are hosts that a recovery left behind, and old data after a restore. A host also resumes if
	// too few members report that it was removed or has moved.
	//
	//   - data: resume. No quorum answers. If members answer without one, the host first waits 4 s for an election,
	//     except after an authentication failure. It warns if the token belongs to another cluster, or if peer URLs differ
	//     from those in the data.
	//   - data: resume. The peer URLs would be updated, but etcd may fail to start.
	//   - data: resume. The member was removed before it received any entry, and archiving its data is forbidden or
	//     impossible.
	//   - data: resume. Only another cluster answers, but our data belongs to the cluster of our token. Or two lists of
	//     our cluster contradict each other.
	//   - data: resume. Members report that our member was removed or has other peer URLs, but they are too few to justify
	//     archiving or changing anything. If our data lists one of them, the host first waits for another witness: 4 s,
	//     or 15 s if enough had answered earlier.
	ResumeUnconfirmed Reason = "resume-unconfirmed"

	// The cluster removed the member of this data directory, as enough witnesses confirm, so the data is archived and this
	// host joins as a new member.
	//
	//   - data: archive the data, and continue as a new host. The linearizable member list lacks our member, and enough
	//     witnesses confirm that.
	//   - data: archive the data, and continue as a new host. Our member has left a group, and there is a quorum in its
	//     cluster, or in the restored cluster that a new host would join. One witness is enough for its own cluster.
	DataRemoved Reason = "data-removed"

	// This host has new peer URLs, so its entry is updated.
	//
	//   - data: update the peer URLs, and resume. Our member is listed with other peer URLs and is dead at those URLs.
	//     This needs the same witnesses as data-removed.
	DataMoved Reason = "data-moved"

	// An operator has confirmed a recovery plan, so this host becomes the only member of the cluster.
	//
	//   - data: commit the whole log with this host as the only member, and resume. recover apply confirmed a plan here,
	//     and no quorum answers within 4 s. The data still lists members that the plan excludes, or a crash came before
	//     their removal was recorded. Data that lists this host alone, or a member that joined since, is never changed
	//     again.
	RecoveryForced Reason = "recovery-forced"

	// The cluster has room, so this host is added as a voter or as a learner.
	//
	//   - join: add this host. All checks pass.
	RoomToJoin Reason = "room"

	// This host is added as a learner beside a dead voter, which is removed when this host has caught up. That needs
	// replace, four or more voters, and etcd 3.5.30, 3.6.11, 3.7 or later.
	//
	//   - join: add this host. With replace, a full cluster of four or more voters has a dead one that does not hang.
	//     This host joins as a learner, and every etcd that answers permits that (3.5.30, 3.6.11, 3.7 and later).
	RoomToReplace Reason = "room-to-replace"

	// The cluster lists an entry for this host that never ran, so etcd starts as that member.
	//
	//   - join: start etcd with the full member list. An unused entry has exactly our peer URLs.
	//   - none: start etcd with both members. An administrator added this host as the second voter of a cluster of one,
	//     which it could join with a quorum. The first member's client port lists only the two. Our entry has exactly
	//     our peer URLs, no name, and never ran. No local record or other answer contradicts that, all other configured
	//     addresses answer, and names and versions fit.
	JoinListed Reason = "join-listed"

	// This host takes the membership lock, so that other hosts wait while it changes the membership.
	//
	//   - join, promote, leave, hold: take, renew or release the membership lock. The next step is a change of the
	//     membership, or a start with the member list. The lock is free, or has expired, or its change is complete,
	//     or this host holds it for another purpose, or its holder does not start etcd.
	LockClaim Reason = "intent-claim"

	// This host is not done yet, so it renews the membership lock.
	//
	//   - join, promote, leave, hold: take, renew or release the membership lock. Less than half of the lock's TTL is
	//     left.
	LockRenew Reason = "intent-renew"

	// This host releases the membership lock, so other hosts may change the membership.
	//
	//   - join: take, renew or release the membership lock. A run exits without this host being listed, or a repair is
	//     done, or this host holds the restart lock and its etcd starts.
	//   - promote, leave, hold: take, renew or release the membership lock.
	//   - evict: release the membership lock.
	LockRelease Reason = "intent-release"

	// A join has finished, so its record in the cluster is deleted.
	//
	//   - join: delete the join record. This host has become a voter, and the cluster has as many members as before, or is
	//     full. Or this host gave up before it changed anything. Or a host left on purpose, and its slot must stay free.
	//   - evict: delete the join record. The members are removed, and a record that another host left would let the next
	//     host fill their slots.
	JoinOver Reason = "join-over"

	// After this removal one more failure would cost the quorum, so this host first saves a snapshot. If that fails,
	// the removal proceeds.
	//
	//   - join, leave, evict: save a snapshot. This host keeps snapshots, and has not tried to save one in this run.
	//     It is about to remove a voter that has run, after which one more failure would cost the quorum.
	SnapshotFirst Reason = "snapshot-first"

	// The cluster is full and this member is dead, so a new host takes its place. An entry that never started goes first,
	// then the member that has stalled longest.
	//
	//   - join: remove a member. With replace, the cluster is full and a member is dead. An entry that never started goes
	//     first, then the member that has stalled longest.
	FullDead Reason = "full-dead"

	// The member is dead, and the strategy prune removes every dead member.
	//
	//   - join: remove a member. With prune, a member is dead. They go one at a time.
	PruneDead Reason = "prune-dead"

	// A dead member is removed (replace, prune), because it neither answers nor refuses connections, so that a joining
	// etcd would wait for it.
	//
	//   - join: remove a member. With replace or prune, before an add or before an etcd older than 3.6 gets the member
	//     list: a dead member hangs, and no other member has its address.
	HangingDead Reason = "hanging-dead"

	// A dead voter is removed (replace, prune), because another voter beside it would put the quorum at risk, or etcd
	// would refuse to add one.
	//
	//   - join: remove a member. With replace or prune, a voter is dead and a member has the defect adds-refused.
	//     All voters that are down must be dead before any rule removes the first. If the leader's progress is unreadable,
	//     etcd decides. They go one at a time, as far as the quorum rule allows.
	//   - join: remove a member. With replace or prune, one voter is dead, and the quorum rule forbids another voter
	//     beside it.
	BlockingDead Reason = "blocking-dead"

	// A dead learner is removed to make room for this host, because etcd permits one learner at a time.
	//
	//   - join: remove a member. With replace, this host is to be a learner, and the present learner is dead.
	LearnerDead Reason = "learner-dead"

	// A learner has caught up and its host does not promote it, so this host promotes it before it joins.
	//
	//   - join: promote the learner. A learner has caught up, there is room for its vote, and no host holds the membership
	//     lock. If a voter is dead, replace and prune make that room (promote-replaced).
	LearnerLeft Reason = "learner-left"

	// This host was a member and lost its data, so its old entry is removed and it joins as a new member.
	//
	//   - join: remove a member. With replace or prune, a member with exactly our peer URLs has run, and is dead.
	FormerSelf Reason = "former-self"

	// An entry that never started holds some of the peer URLs of this host, so it is removed after --dead-after.
	//
	//   - join: remove a member. With replace or prune, an entry with only some of our peer URLs has not started for all
	//     of --dead-after.
	EntryMismatch Reason = "entry-mismatch"

	// This host can be an initial member, so it writes a bootstrap record, which proves that its etcd has never run.
	//
	//   - data: write the bootstrap record. The first start of this initial member has left an empty WAL, on which etcd
	//     would not bootstrap, and no member has started. That WAL is set aside.
	//   - none: write the bootstrap record. The token has free slots.
	//   - list: write the bootstrap record. All other listed hosts prove that they are empty, and their seeds give a
	//     cluster token that is not the latest in our record. Or a running etcd, or a quorum that lists this host as never
	//     started, has an earlier token of our record.
	InitialMemberRecord Reason = "founder-record"

	// This host's etcd has begun a bootstrap that cannot succeed, so its data is archived, and the bootstrap begins again.
	//
	//   - data: archive the data, and continue as a new host. The data is that of an initial member of a list, and has
	//     never had a leader. So many other initial members prove that they are empty, and lack its cluster token, that no
	//     quorum is possible.
	BootstrapAbandoned Reason = "bootstrap-abandoned"

	// All initial members are known, so etcd starts with initial-cluster-state=new.
	//
	//   - none: start etcd as an initial member. All slots are taken, one is ours, and our bootstrap record is unused.
	//     Every server that answers lists exactly these initial members, and ours as never started.
	//   - list: start etcd as an initial member. The latest cluster token in our unused bootstrap record follows from
	//     the seeds of all listed hosts, and each of them shows it in its proof. Or a listed host runs an etcd with that
	//     token, and does not list ours as started.
	Found Reason = "found"

	// The learner has caught up, and becomes a voter.
	//
	//   - promote: promote the learner. The learner has caught up, and the quorum rule allows its vote.
	PromoteReady Reason = "promote-ready"

	// The learner has caught up, so the dead member whose place it takes is removed.
	//
	//   - promote: remove a member. The member that the learner replaces is dead, or the cluster is full and another voter
	//     is dead.
	PromoteReplaced Reason = "promote-replaced"

	// The member started at a new address while no quorum answered, so its entry is updated.
	//
	//   - promote: update the peer URLs. The member runs here, and its listed peer URLs differ from the configured ones.
	//     Until the update, new members are sent to the old URLs, and a learner gets no log. So this happens even while
	//     another host joins.
	PromoteMoved Reason = "promote-moved"

	// The member of this host is a voter.
	//
	//   - promote: done. The member is a voter. If the token does not lead to its peer URLs yet, they are registered after
	//     the initial members.
	PromoteDone Reason = "promote-done"

	// This host's member is the leader, so it transfers the leadership first.
	//
	//   - defrag: transfer the leadership. Our member is the leader. The voter with the least free space in its database
	//     takes over.
	//   - leave, hold: transfer the leadership. Our member is the leader and is about to leave or restart, and its etcd is
	//     3.3 or later. The healthy voter with most of the log takes over.
	//   - power-off: transfer the leadership. Our member is the leader.
	LeaveLeader Reason = "leave-leader"

	// The member of this host is removed, and its etcd exits by itself.
	//
	//   - leave, power-off: remove this host's member. All checks pass.
	LeaveMember Reason = "leave-member"

	// This host is not a member. Except at a power-off, its etcd then stays off.
	//
	//   - leave, power-off: done.
	LeaveDone Reason = "leave-done"

	// A dead member is removed, and no host takes its place.
	//
	//   - evict: remove a member. The member is dead, and all checks pass.
	//   - power-off: remove a member. This host is a voter, and another voter is dead.
	EvictDead Reason = "evict-dead"

	// The members are removed, or none is dead.
	//
	//   - evict: done.
	EvictDone Reason = "evict-done"

	// This host holds the restart lock, so its etcd may stop now, and no other may. After hold --release, it means that
	// this host does not hold the lock.
	//
	//   - hold: done. This host may stop, or has no vote. Or the cluster has no quorum and no etcd runs on our data
	//     directory, so that a reboot may bring it back. With --release: this host does not hold the restart lock.
	//   - power-off: stay a member. No etcd runs on this host.
	HoldDone Reason = "hold-done"

	// The member of this host is defragmented now, or no defragmentation is due. In the log and in JSON, this code is the
	// detail of the reason hold-done.
	//
	//   - defrag: defragment. All checks pass, and this run holds the membership lock.
	//   - defrag: done. No defragmentation is due, or none is allowed at this time of day.
	DefragDone Reason = "defrag-done"

	// Another version of etcd may run on this host now. The message has the commands to run.
	//
	//   - upgrade: done. All checks pass. A cluster of one or two is down during the upgrade.
	UpgradeReady Reason = "upgrade-ready"

	// The etcd of this host already runs the new version.
	//
	//   - upgrade: done.
	UpgradeDone Reason = "upgrade-done"

	// repair --yes archives the data of this host.
	//
	//   - repair: archive the data. All checks pass.
	Repair Reason = "repair"

	// The data directory holds no old data. With a unit, this host has joined as a new member, which votes.
	//
	//   - repair: done.
	RepairDone Reason = "repair-done"

	// The snapshot is restored, after any data of this host has been archived.
	//
	//   - restore: archive the data, and restore the snapshot. All checks pass.
	//   - data: archive the data, and continue as a new host. Our data was restored, and etcd has never run on it. Another
	//     host has restored the same original cluster, and a new host would join it.
	Restore Reason = "restore"

	// The restored cluster is ready to start. Numbered steps say how the other hosts join.
	//
	//   - restore: done.
	RestoreDone Reason = "restore-done"
)

// Reasons of the family "Other sources of members" in docs/reference/troubleshooting.md.
const (
	// The discovery service, the bucket of the token, or the HTTP proxy that the message names, does not answer.
	//
	//   - none: wait (75). The bucket denies access, or its token is missing or damaged, and names no cluster.
	//   - none: wait (75). The service or the proxy does not answer, or the certificate of the service or of this host is
	//     out of date.
	//   - leave: wait (75).
	//   - restore: wait (75). With --group, the service does not answer, so the restored cluster could not be recorded as
	//     the successor of the token's cluster.
	DiscoveryDown Reason = "discovery-unreachable"

	// The discovery service denies this host access, or TLS to it fails.
	//
	//   - none: refuse (78). The service rejects our credentials, or TLS fails for another reason than a certificate's
	//     dates. No other source leads to the members.
	DiscoveryRefused Reason = "discovery-refused"

	// The discovery service does not know the token, which is misspelled, deleted or expired. The exit status is 75 if
	// other sources lead to members.
	//
	//   - none: refuse (78). The service does not know the token.
	//   - none: wait (75). The same, with other sources or endpoints.
	DiscoveryMissing Reason = "discovery-token-unknown"

	// An initial member's registration or list entry is malformed or a duplicate, but still occupies a slot. Or the hosts
	// spell the discovery URL differently, or the size is not from 1 to 99.
	//
	//   - none: refuse (78). One of the first size registrations is malformed, a duplicate, or has another member ID
	//     than the one that follows from its URLs and from the discovery URL as this host spells it. Or the size is not a
	//     number from 1 to 99.
	//   - list: refuse (78). The list repeats a name or a URL, or has more than 99 initial members. Or an SRV record
	//     lacks a valid host name or a port. Or a host and port is listed both with and without TLS. If a member has run,
	//     the reason is no-quorum.
	DiscoveryInvalid Reason = "discovery-entry-invalid"

	// The cluster cannot be bootstrapped before all initial members have registered.
	//
	//   - none: wait (75). This host is registered, and slots are still free.
	//   - list: wait (75). The list comes from DNS, and --cluster-size is not set, or DNS lists fewer hosts than that.
	InitialMembersMissing Reason = "founders-missing"

	// The discovery service has lost a registration of this host that it had acknowledged. It was rolled back, or the
	// token was deleted and created again.
	//
	//   - none: refuse (78). The bootstrap record shows an acknowledged registration, and the service has answered without
	//     it for 10 s. Earlier initial members may be running.
	RegistrationLost Reason = "registration-lost"

	// This host registers with the discovery service.
	//
	//   - none: register. The token has free slots, and this host has its bootstrap record. It overwrites nothing.
	InitialMemberRegister Reason = "founder-register"
)
