package joiner

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// Observation is the complete input of a decision: the state of the disk, the discovery
// service and the cluster at one moment. It is plain data and can be converted to JSON
// and back, so every report from the field can be replayed as a test.
type Observation struct {
	Disk      Disk      `json:"disk"`
	Discovery Discovery `json:"discovery"`

	// Hints lists the member addresses from sources other than the discovery source.
	Hints []Hint `json:"hints,omitempty"`

	// Clusters has one entry for each cluster whose member list was accepted (see AcceptLists). It is empty if no
	// quorum answered. Several entries mean that the sources lead to several clusters.
	Clusters []Cluster `json:"clusters,omitempty"`

	// Disputes lists the clusters with contradicting member lists.
	Disputes []Dispute `json:"disputes,omitempty"`

	// Views lists the answers of single members, with or without a quorum.
	Views []View `json:"views,omitempty"`

	// Recoveries lists the recovery markers that may concern this host.
	Recoveries []Recovery `json:"recoveries,omitempty"`

	// Evicted reports that the cluster has a record that this host's member was removed as dead. It is only read
	// if the member's own log has the removal.
	Evicted bool `json:"evicted,omitempty"`

	// RanAlone reports that, according to a record outside of the data directory, this host was the only member of the
	// data's cluster when it last ran with the same sources of members.
	RanAlone bool `json:"ran_alone,omitempty"`

	// LaterBackup is the step that restores a backup with writes that this host's data lacks. Only a report about an outage
	// has it, and shows it in place of a recovery.
	LaterBackup advice.Advice `json:"-"`

	// Keys is only read beside a quorum, for data on which no etcd runs.
	Keys KeyComparison `json:"keys,omitzero"`

	// HasOtherTimeline reports that the data has the IDs of the member whose timeline this host has recorded, but has no
	// timeline or an unrelated one. It is only read for data on which no etcd runs.
	HasOtherTimeline bool `json:"other_timeline,omitempty"`

	// SelfRepair is nil unless the data is damaged or contradicted.
	SelfRepair *SelfRepairFacts `json:"self_repair,omitempty"`
	// Divergence is only read for a host without data, or without a quorum. It is zero if no member is known to differ.
	Divergence Divergence `json:"divergence,omitzero"`

	// RunsElsewhere is the member that has the peer URLs of this host's settings, although this host has neither its
	// data nor its address, and no port of this machine leads to it. Otherwise it is zero.
	RunsElsewhere ID `json:"runs_elsewhere,omitempty"`

	// Sightings lists what runs at the addresses of former members. Only some commands collect them.
	Sightings []Sighting `json:"sightings,omitempty"`

	// OwnInitialPeers lists the peer URLs in etcd's own initial-cluster. Only a fresh start collects them.
	OwnInitialPeers []string `json:"own_initial_peers,omitempty"`

	// EmptyHosts lists what other initial members have proved during this observation. See Decision.ProofExchange.
	EmptyHosts []EmptyHost `json:"empty_hosts,omitempty"`

	// OtherSecrets lists the peer URLs at which a host offers a proof with another secret. That is not verified.
	OtherSecrets []string `json:"other_secrets,omitempty"`

	// Seed is this host's random share of the cluster token of a bootstrap from a list. It stays the same during a run.
	Seed string `json:"seed,omitempty"`

	// AskedForClaim reports that this host was asked, while it offered its own proof in this run, whether it is about to
	// start a restored cluster. Only hosts that have data or are restoring ask that, so this run begins no bootstrap.
	AskedForClaim bool `json:"asked_for_claim,omitempty"`

	// Past is only read by a host that may bootstrap from a list, and finds no cluster.
	Past Past `json:"past,omitzero"`

	// KnowsUnlisted reports that such a host has a record of former members that its list lacks.
	KnowsUnlisted bool `json:"knows_unlisted,omitempty"`

	// Failures lists the URLs without a complete answer.
	Failures []Failure `json:"failures,omitempty"`

	// Contacts counts the addresses that were contacted. Named counts how many of them the administrator configured.
	Contacts int `json:"contacts"`
	Named    int `json:"named,omitempty"`

	// Forgotten is how long this host's registration has been missing from the discovery service, without
	// interruption in this run, although the service had acknowledged it.
	Forgotten Duration `json:"forgotten,omitempty"`

	// Elapsed is how long this run has been observing.
	Elapsed Duration `json:"elapsed"`

	// Confirmed is the value of Elapsed at the last observation in which enough members confirmed the member list to
	// let this host archive its data or update its address.
	Confirmed Duration `json:"confirmed,omitempty"`

	// Added reports that the cluster did not list this host, and that this run has asked it to add the host.
	Added bool `json:"added,omitempty"`

	// Untold counts the consecutive probes in which the leader answered but did not report its replication
	// progress. It stays zero once this run has read the progress.
	Untold int `json:"untold,omitempty"`

	// Unwatched is the part of Elapsed during which the current condition, such as an election or an unreachable
	// leader, is not known to have existed. Elapsed minus Unwatched is how long that condition has been observed.
	Unwatched Duration `json:"unwatched,omitempty"`

	// Heard reports that, earlier in this run, a member of a cluster that has already run answered or denied
	// access. A token that was full counts too. It is only set while a static list, or a token with free slots, could
	// bootstrap a cluster, and prevents that bootstrap. A cluster of only listed hosts is ignored, because the
	// bootstrap needs their proofs anyway.
	Heard bool `json:"heard,omitempty"`

	// Saved reports that this run has already tried to save a snapshot. It tries only once, even if that failed.
	Saved bool `json:"saved,omitempty"`

	// EtcdVersion is the version of this host's etcd, or zero if it is unknown.
	EtcdVersion Version `json:"etcd_version"`
	// EtcdRelease adds the patch level. It is missing in older observations.
	EtcdRelease Release `json:"etcd_release,omitzero"`
	// EtcdMissing reports that the version was known earlier in this run, and that etcd
	// is missing now.
	EtcdMissing bool `json:"etcd_missing,omitempty"`
	// EtcdLate explains why etcd did not report its version in time. A retry may
	// succeed.
	EtcdLate string `json:"etcd_late,omitempty"`
	// EtcdLacks is set if this host runs etcd from packages, and the package of the required version is not
	// installed.
	EtcdLacks *Lack `json:"etcd_lacks,omitempty"`

	// AuthIsOff is true if auth is known to be off. Only the checks before an upgrade from etcd 3.4 ask.
	AuthIsOff bool `json:"auth_is_off,omitempty"`

	// Preflight holds the results of the checks of this host's own configuration.
	Preflight Preflight `json:"preflight,omitzero"`
}

// DiskState is the state of the data directory.
type DiskState string

// The states of a data directory. Like etcd, elastic-etcd considers a data directory fresh if it
// has no *.wal file, even if other files exist.
const (
	DiskFresh   DiskState = "fresh"
	DiskData    DiskState = "data"
	DiskDamaged DiskState = "damaged"
)

// Disk describes the data directory and the WAL directory.
type Disk struct {
	State DiskState `json:"state"`
	// MemberID and ClusterID identify the member of the data. They are zero if the data
	// dir is fresh, or too damaged to read them.
	MemberID  ID `json:"member_id,omitempty"`
	ClusterID ID `json:"cluster_id,omitempty"`
	// Members lists the members of the cluster as stored in the data, or nil if it
	// cannot be read.
	Members []Member `json:"members,omitempty"`
	// Gone lists the members that the data records as removed, at most 256.
	Gone []ID `json:"gone,omitempty"`
	// Last is the index of the last log entry, or zero if it is unknown.
	Last uint64 `json:"last,omitempty"`
	// LastTerm is the term of that entry, or zero if it is unknown.
	LastTerm uint64 `json:"last_term,omitempty"`
	// Commit is the index up to which the log is committed, or zero if it is unknown.
	Commit uint64 `json:"commit,omitempty"`
	// StorageVersion is the etcd version whose storage format the data has. etcd 3.5 and older do not store it.
	StorageVersion Version `json:"storage_version,omitzero"`
	// ClusterVersion is the cluster version that is stored in the data, or zero. It is 3.0 until the initial
	// members have agreed on a version.
	ClusterVersion Version `json:"cluster_version,omitzero"`
	// Downgrading reports that, according to the data, a downgrade is enabled.
	Downgrading bool `json:"downgrading,omitempty"`
	// LostPromotions counts the voters that the database still lists as learners.
	LostPromotions int `json:"lost_promotions,omitempty"`
	// V2 describes the v2 API content of the data. While etcd runs, it is only read if a command needs it.
	V2 V2Data `json:"v2,omitzero"`
	// Unused reports that the log has no entry, no snapshot and no state such as a vote: its
	// member never took part in the cluster.
	Unused bool `json:"unused,omitempty"`
	// Unformed reports that the data is that of an initial member which has never heard from a leader. Such a member has
	// acknowledged nothing.
	Unformed bool `json:"unformed,omitempty"`
	// Removed reports that the data contains the removal of this member.
	Removed bool `json:"removed,omitempty"`
	// RemovalLogged reports that the log has the removal of this member, but does not show
	// whether it was committed.
	RemovalLogged bool `json:"removal_logged,omitempty"`
	Running       bool `json:"running,omitempty"` // a running etcd holds the file lock of the data
	// Detail describes the damage to the data, or is "". If it is set while State is DiskData, etcd is allowed to try
	// to start despite the damage: either --data-check=warn is set, or the check was not tested with this version of
	// etcd.
	Detail string `json:"detail,omitempty"`
	// Warning describes an anomaly in data that is not damaged, or explains why the data was not checked.
	Warning string `json:"warning,omitempty"`
	// Incoming is how many bytes of a raft snapshot the running etcd has received so far.
	Incoming int64 `json:"incoming,omitempty"`
	// Free is the number of free bytes on the file system of the database. Only a defragmentation reads it.
	Free int64 `json:"free,omitempty"`
	// ReadOnly is the path of the data directory or WAL directory if it is on a read-only file system, and otherwise
	// "".
	ReadOnly string `json:"read_only,omitempty"`
	// Short explains where a new member would run out of disk space, or is "". Existing data counts as used space, because
	// it is archived and not deleted.
	Short string `json:"short,omitempty"`
	// NoArchive explains why the data cannot be renamed to an archive, or is "".
	NoArchive string `json:"no_archive,omitempty"`
	// HasTooManyArchives reports that the limit of recent archives is the reason.
	HasTooManyArchives bool `json:"too_many_archives,omitempty"`
	// Archives lists the paths of data that this host archived earlier.
	Archives []string         `json:"archives,omitempty"`
	Record   *BootstrapRecord `json:"record,omitempty"`
	// Unread explains why the data directory was not read, or is "". Only commands that change nothing continue in that
	// case.
	Unread string `json:"unread,omitempty"`
	// Moved is set if the last start of etcd used other paths for its data.
	Moved *Moved `json:"moved,omitempty"`
	// LongerLog is set if the data is an older copy of the data that the last start of etcd used.
	LongerLog *LongerLog `json:"longer_log,omitempty"`
	// Unmounted is set while the disk that holds the data is not mounted. The data directory is then not read.
	Unmounted *Unmounted `json:"unmounted,omitempty"`
	// MemberRemote reports that no etcd runs on this data, and that its member answers at an address
	// that this machine does not have.
	MemberRemote bool `json:"member_remote,omitempty"`
	// OriginalAt is that address. It is one that the data records, and no proxy can have cached the answer.
	OriginalAt string `json:"original_at,omitempty"`
	// Copy is set if an earlier start was refused because the original of this data answered.
	Copy *CopyRecord `json:"copy,omitempty"`
	// OtherHistory is the proof on which an earlier start was refused: see Observation.OtherHistory. Without it, this
	// host would start as soon as the others lose their quorum, as in a power cut.
	OtherHistory string `json:"other_history,omitempty"`
	// Restored reports that elastic-etcd restored the data from a snapshot.
	Restored bool `json:"restored,omitempty"`
	// Restore is the marker of that restore. It names the clusters and members that were left behind.
	Restore RecoveryMarker `json:"restore,omitzero"`
	// NeverStarted reports that the data is as that restore left it, so it has acknowledged no write.
	NeverStarted bool `json:"never_started,omitempty"`
	// Recovery is set while a recovery of this member's cluster is unfinished.
	Recovery *RecoveryRecord `json:"recovery,omitempty"`
	// Departure is set if this member left the cluster when its host powered off.
	Departure *Departure `json:"departure,omitempty"`
	// KeptOff is set after leave or recover collect.
	KeptOff *KeptOff `json:"kept_off,omitempty"`
}

// BootstrapRecord is a file in the data directory. A host writes it before it registers as an initial
// member. It proves that the etcd of this host has not run since then.
type BootstrapRecord struct {
	Token    string `json:"token"`
	MemberID ID     `json:"member_id"`
	Nonce    string `json:"nonce"`
	// EarlierTokens lists the tokens that this host recorded for the same list before Token, oldest first. Another host
	// may have started etcd with one of them.
	EarlierTokens []string `json:"earlier_tokens,omitempty"`
	// FreshStart is the permit of repair --fresh-start: see Disk.PermitsFreshStart. The record has no token until the
	// hosts agree on one.
	FreshStart bool `json:"fresh_start,omitempty"`
	// WALMarker reports that the WAL directory has a marker as well. etcd 3 deletes the
	// marker when it creates its WAL. etcd 2.3 gets no marker, as it would mistake it
	// for a WAL.
	WALMarker bool `json:"wal_marker,omitempty"`
	// Registered reports that the discovery service has acknowledged the registration.
	Registered bool `json:"registered,omitempty"`
	// Spent reports that etcd may have run since: a WAL may have existed, or the member directory created with the
	// record is missing. A spent record does not allow a bootstrap. If there is no WAL either, this host has lost its
	// data.
	Spent bool `json:"spent"`
	// Mark is the path of the fallback copy next to the data directory. It is set if the record was read from there
	// because the data directory has none.
	Mark string `json:"mark,omitempty"`
	// ForRestore means that the host has given up its data for a restore on another host.
	ForRestore bool `json:"for_restore,omitempty"`
	// Repair is set if a repair has archived the data of MemberID.
	Repair *RepairRecord `json:"repair,omitempty"`
}

// Discovery is the answer of the discovery source: the one source that can bootstrap a cluster.
type Discovery struct {
	Kind    string  `json:"kind,omitempty"`   // KindV2, ...; "" if none is configured
	Source  string  `json:"source,omitempty"` // for messages; "" means the token
	Token   string  `json:"token,omitempty"`  // the cluster token of etcd: for v2, the URL as configured
	Size    int     `json:"size,omitempty"`
	Entries []Entry `json:"entries,omitempty"` // in the order of their creation
	Error   string  `json:"error,omitempty"`   // why the source failed; Size and Entries are then from an earlier answer
	Missing bool    `json:"missing,omitempty"` // the service does not know the token
	Invalid string  `json:"invalid,omitempty"` // why the answer is unusable
	Refuses bool    `json:"refuses,omitempty"` // the error is a denied access or a TLS failure
	// FromDNS reports that the entries of a static list come from DNS names that may stand for a
	// group of hosts. It is not set for KindSRV, which always comes from DNS.
	FromDNS bool `json:"from_dns,omitempty"`
	// Checked lists the clusters whose keys were read to find out whether they are successors of the token's cluster
	// (see Succession). Successors lists the clusters that turned out to be successors. Only the hosts of a group and
	// observers without data check this.
	Checked    []ID `json:"checked,omitempty"`
	Successors []ID `json:"successors,omitempty"`
	// Unconfirmed lists the registrations in a bucket that do not count, because their hosts may be gone. They are only
	// addresses to probe.
	Unconfirmed []Entry `json:"unconfirmed,omitempty"`
}

// Entry is one registration in the discovery service. Every client that knows the token
// can write it, so it is untrusted.
type Entry struct {
	Key   string `json:"key"`   // the member ID in hex
	Value string `json:"value"` // name=url[,name=url]
}

// Hint is the answer of a source that provides member addresses but cannot bootstrap a cluster. It is unrelated to
// Plan.Hint.
type Hint struct {
	Source     string   `json:"source"` // for messages
	PeerURLs   []string `json:"peer_urls,omitempty"`
	ClientURLs []string `json:"client_urls,omitempty"`
	// Spelled reports that the administrator configured exactly these URLs.
	Spelled bool   `json:"spelled,omitempty"`
	Error   string `json:"error,omitempty"` // why the source failed
}

// Cluster is an accepted member list (see AcceptLists), together with the state of that cluster.
type Cluster struct {
	ID ID `json:"id"`
	// Witnesses lists the witnesses of the member list: the servers that have reported exactly this list.
	Witnesses       Witnesses `json:"word,omitempty"`
	From            string    `json:"from"`               // the endpoint that answered
	Named           bool      `json:"named,omitempty"`    // a configured address leads to it, now or earlier
	NamedAt         int       `json:"named_at,omitempty"` // the number of configured addresses where it answers now
	API             string    `json:"api"`                // "v3", or "v2" for etcd 2.3
	Version         Version   `json:"version"`            // the cluster version, zero if unknown
	Leader          ID        `json:"leader,omitempty"`   // zero if unknown
	Term            uint64    `json:"term,omitempty"`     // the raft term
	Members         []Member  `json:"members"`            // voters and learners, including unstarted ones
	ProgressUnknown string    `json:"no_proof,omitempty"` // why the leader's raft progress is unknown, or ""

	// Reused lists the peer URLs of the members that were displaced (see Health.IsDisplaced), now or earlier in this run.
	// A URL stays in the list when its member is removed.
	Reused []string `json:"reused,omitempty"`

	// Downgrading reports that a downgrade is enabled (etcdctl downgrade enable).
	Downgrading bool `json:"downgrading,omitempty"`

	// Lock is the current membership lock, or nil. NoLock explains why the lock cannot be stored in this
	// cluster, or is "".
	Lock   *Lock  `json:"intent,omitempty"`
	NoLock string `json:"no_intent,omitempty"`
	// PendingJoin is the join record, or nil. It remains when the membership lock of the join expires.
	PendingJoin *Lock `json:"begun,omitempty"`
	// RestartLock is the permanent record of the last restart lock, or nil. A restart lock consists of this record and an
	// Lock. The record has no lease, so it remains when the Lock expires.
	RestartLock *Lock `json:"hold,omitempty"`
	// Resized holds the size that was set with elastic-etcd resize.
	Resized
	// DownRecords lists the down-since records of unreachable members. LeaderStarted has the same meaning as in
	// DownRecord, and is only read if there is such a record.
	DownRecords   []FoundDownRecord `json:"silences,omitempty"`
	LeaderStarted int64             `json:"leader_started,omitempty"`

	// Alarms lists the alarms that belong to no listed member. etcd raises such an
	// alarm if it cannot tell whose data is wrong, or for a member that was removed
	// later.
	Alarms []string `json:"alarms,omitempty"`

	// V2 is what the members report about their v2 API content. They are only asked if a command needs it.
	V2 V2Data `json:"v2,omitzero"`

	// UpgradeObstacle is a reason not to upgrade to the next minor version that no other field shows, such as an old
	// Patroni, or "". Only a new host of a group determines it, and only if the etcd of that host has the next minor
	// version.
	UpgradeObstacle string `json:"upgrade_obstacle,omitempty"`

	// Denied explains why this host may not change the membership, or is nil.
	Denied *Barred `json:"barred,omitempty"`
}

// Member is one member of a cluster with the evidence about its health.
type Member struct {
	ID         ID       `json:"id"`
	Name       string   `json:"name,omitempty"`
	PeerURLs   []string `json:"peer_urls"`
	ClientURLs []string `json:"client_urls,omitempty"`
	Learner    bool     `json:"learner,omitempty"`
	Version    Version  `json:"version"` // the version of its server, zero if unknown
	// Details holds further data reported by its server.
	Details Details `json:"details,omitzero"`
	// Alarms lists its alarms: NOSPACE, CORRUPT.
	Alarms []string `json:"alarms,omitempty"`
	// AddsWhileDown reports whether its etcd admits a new member while another voter is
	// down. 3.5.30, 3.6.11, 3.7 and later do.
	AddsWhileDown bool   `json:"adds_while_down,omitempty"`
	Health        Health `json:"health"`
	// IsOutvoted reports that a quorum has contradicted its data. It is only read to choose a leader, to list endpoints,
	// and by the member's own host.
	IsOutvoted bool `json:"outvoted,omitempty"`
	// Readiness is only read by a new host of a group whose etcd has the next minor version.
	Readiness Readiness `json:"readiness,omitempty"`
	// Connections says for each other member whether this member's etcd has an active connection to it
	// (etcd_network_active_peers). It is nil if that is unknown.
	Connections map[ID]bool `json:"connections,omitempty"`
}

// Started reports whether the member has ever published its client URLs. A name is no evidence of that, because
// initial members have a name from the beginning.
func (m Member) Started() bool { return len(m.ClientURLs) > 0 }

// Health is the evidence about one member, collected during a run.
type Health struct {
	// Reached is the URL that gave a complete answer with the ID of the cluster in this
	// observation, or "".
	Reached string `json:"reached,omitempty"`
	// QuorumConfirmed reports that the member answered with a quorum in this observation. A member that is
	// partitioned from the others answers without one.
	QuorumConfirmed bool `json:"proven,omitempty"`
	// Unclear describes a response that shows neither that the member is alive nor that it is unreachable, such as
	// a TLS failure.
	Unclear string `json:"unclear,omitempty"`
	// TLSReason is as in FailedRequest, if Unclear describes a TLS failure.
	TLSReason string `json:"-"`
	// Stranger describes a server at the member's address that does not belong to the cluster. It is only set if the
	// leader's progress is known. See IsDisplaced.
	Stranger string `json:"stranger,omitempty"`
	// Refused reports that every address of the member refuses connections. A joining etcd does not wait for such a
	// member.
	Refused bool `json:"refused,omitempty"`
	// Other is an address of this member at which another member answers. It is set only if each remaining address of
	// this member also leads to another member, or refuses connections.
	Other string `json:"other,omitempty"`
	// PeerPortClosed reports that this host cannot connect to the member's peer port, although
	// another member of the cluster runs on this host.
	PeerPortClosed bool `json:"peer_port_closed,omitempty"`
	// Unreachable is for how long none of the member's URLs has answered this host.
	Unreachable Duration `json:"silent,omitempty"`
	// Unstarted is how long a member that has never started has neither answered nor made progress. Unlike Unreachable,
	// it keeps growing while a host tries to start that member.
	Unstarted Duration `json:"unstarted,omitempty"`
	// Match is the highest log index that the leader knows the member to have.
	Match uint64 `json:"match,omitempty"`
	// Following reports that the member is caught up: Match is at the end of the leader's log.
	Following bool `json:"following,omitempty"`
	// Receiving reports that the leader is sending a snapshot to the member. Match does
	// not change during that time.
	Receiving bool `json:"receiving,omitempty"`
	// Stalled is how long Match has not changed while a quorum made progress. Only time under the same leader and term
	// counts, and only while no snapshot was being sent.
	Stalled Duration `json:"stalled,omitempty"`
	// Recorded is how long Match has not changed according to the member's down-since record. No host that probed
	// the member during that time has received an answer.
	Recorded Duration `json:"recorded,omitempty"`
}

// View is the member list from a single member. It may be outdated.
type View struct {
	From      string   `json:"from"`
	ClusterID ID       `json:"cluster_id"`
	Named     bool     `json:"named,omitempty"` // as in Cluster
	Members   []Member `json:"members"`
	// Claims reports that the member claims a quorum for the list.
	Claims bool `json:"claims,omitempty"`
	// Verified has the same meaning as in MemberList. It is only set for a client port.
	Verified bool `json:"verified,omitempty"`
}

// Failure is an address without a complete answer.
type Failure struct {
	URL   string `json:"url"`
	Error string `json:"error"`
	// Denied is AuthRequired, AuthFailed or TLSFailed if a running server denies
	// access.
	Denied Reason `json:"bar,omitempty"`
	// Dated reports that TLS failed only because a certificate has expired or is not yet valid. A new certificate
	// or a corrected clock resolves it.
	Dated bool `json:"dated,omitempty"`
	// AutoTLS is "client" or "peer" if TLS failed because this port presents the self-signed certificate of etcd's
	// --auto-tls or --peer-auto-tls.
	AutoTLS string `json:"auto_tls,omitempty"`
	// Secret is the ID of the secret that has signed the server's certificate, if TLS failed because
	// this host does not have that secret.
	Secret string `json:"secret,omitempty"`
	// Rotates reports that the password may just have been rotated: it was accepted earlier, and comes from a file,
	// which will then receive the new password.
	Rotates bool `json:"rotates,omitempty"`
	// Named reports that the administrator configured the address, or the address of another member of its cluster. Of
	// holds the IDs of the clusters whose member lists contain the address.
	Named bool `json:"named,omitempty"`
	Of    []ID `json:"of,omitempty"`
	// For is the peer URL from which this client URL was guessed.
	For string `json:"for,omitempty"`
	// Hangs reports that the port accepted a connection but did not answer in time. Unreached reports that the
	// connection was neither accepted nor refused.
	Hangs     bool `json:"hangs,omitempty"`
	Unreached bool `json:"unreached,omitempty"`
	// Unconfirmed reports that a member has answered, but has not got the confirmation of a quorum in time.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// Request is set if an HTTP request has failed. It serves only for hints, so it is not saved with a decision.
	Request FailedRequest `json:"-"`
}

// FailedRequest says why an HTTP request has failed.
type FailedRequest struct {
	// Cause has the URL of the request, and its error.
	Cause string
	// TLS and Dated correspond to Failure.Denied and Failure.Dated. Unlike those, they are also set for this host's own
	// client port, whose address is only a guess.
	TLS, Dated bool
	// Unresolved reports that the name of the host could not be resolved, and Refused that the port refused the connection.
	Unresolved, Refused bool
	// TLSReason says why TLS has failed, without the chain of Go's errors. It is empty if that is not known.
	TLSReason string
	// Reset reports that the port accepted the connection, and then closed it without an answer.
	Reset bool
}

// Duration is a time.Duration with a text form such as "1m30s" in JSON.
type Duration time.Duration

func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText returns the format of time.Duration.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText parses the input of time.ParseDuration.
func (d *Duration) UnmarshalText(text []byte) error {
	v, err := time.ParseDuration(string(text))
	*d = Duration(v)
	return err
}

// Round rounds to a tenth of a second.
func (d Duration) Round() Duration {
	return Duration(time.Duration(d).Round(100 * time.Millisecond))
}

// cluster returns the accepted cluster with this ID.
func (o Observation) cluster(id ID) (Cluster, bool) {
	return find(o.Clusters, func(c Cluster) bool { return c.ID == id })
}

// IsMember reports whether the cluster of this host's data lists this host's member.
func (o Observation) IsMember() bool {
	c, found := o.cluster(o.Disk.ClusterID)
	_, listed := c.member(o.Disk.MemberID)
	return found && listed
}

func (c Cluster) member(id ID) (Member, bool) { return memberIn(c.Members, id) }

// withMember returns the cluster with a change to one member. The original stays as it is.
func (c Cluster) withMember(id ID, change func(*Member)) Cluster {
	c.Members = slices.Clone(c.Members)
	for i := range c.Members {
		if c.Members[i].ID == id {
			change(&c.Members[i])
		}
	}
	return c
}

// Gone returns the registrations of a removed member. It never includes the registrations of the initial members,
// which occupy their slots permanently.
func (d Discovery) Gone(m Member) []Entry {
	if d.Size < 1 || len(d.Entries) <= d.Size {
		return nil
	}
	var gone []Entry
	for _, e := range d.Entries[d.Size:] {
		if p, err := e.Peer(); err == nil && overlap(p.URLs, m.PeerURLs) {
			gone = append(gone, e)
		}
	}
	return gone
}

// Details holds data that a member's server reports about itself. Decisions use only
// its version, to find known defects (see Defect), and its election timeout.
type Details struct {
	Version string `json:"version,omitempty"` // with patch level, such as 3.6.16
	// DBSize is the size of the database in bytes. DBInUse is the part that holds data.
	// Zero means unknown.
	DBSize  int64 `json:"db_size,omitempty"`
	DBInUse int64 `json:"db_in_use,omitempty"`
	// DBQuota is the size at which etcd raises the NOSPACE alarm. It is negative if there is no quota, and zero if
	// the quota is unknown: only etcd 3.6 and later report it in their status.
	DBQuota int64 `json:"db_quota,omitempty"`
	// Committed and Applied are log indexes from the same answer.
	Committed uint64 `json:"committed,omitempty"`
	Applied   uint64 `json:"applied,omitempty"`
	// StorageVersion is the etcd version whose storage format the data has. etcd 3.6 and later report it.
	StorageVersion Version `json:"storage_version,omitzero"`
	// CertificateEnds is the earliest expiry time of the certificates that the member presents to clients and
	// peers. Zero means unknown, for example over plain http.
	CertificateEnds time.Time `json:"certificate_ends,omitzero"`
	// ElectionTimeout is what the member's host has published, or zero. Only a host that may transfer the leadership reads it.
	ElectionTimeout Duration `json:"election_timeout,omitempty"`
}

// Unapplied returns how many committed entries the member has not applied yet.
func (d Details) Unapplied() (entries uint64, known bool) {
	if d.Applied == 0 || d.Applied > d.Committed {
		return 0, d.Applied > 0
	}
	return d.Committed - d.Applied, true
}

// UnmarshalJSON also accepts the former key noproof for no_proof.
func (c *Cluster) UnmarshalJSON(text []byte) error {
	type plain Cluster
	read := struct {
		*plain
		Before string `json:"noproof"`
	}{plain: (*plain)(c)}
	if err := json.Unmarshal(text, &read); err != nil {
		return err
	}
	if c.ProgressUnknown == "" {
		c.ProgressUnknown = read.Before
	}
	return nil
}

// ID is the ID of a member or a cluster. As in etcd, its text form is lower-case hex
// without padding.
type ID uint64

// ParseID parses the text form of an ID.
func ParseID(s string) (ID, error) {
	n, err := strconv.ParseUint(s, 16, 64)
	if err != nil {
		return 0, fmt.Errorf("member or cluster ID %q is not a hex number of 64 bits", s)
	}
	return ID(n), nil
}

func (id ID) String() string { return strconv.FormatUint(uint64(id), 16) }

// MarshalText returns the hex form. JSON numbers above 2^53 would lose bits.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText parses the hex form.
func (id *ID) UnmarshalText(text []byte) (err error) {
	*id, err = ParseID(string(text))
	return err
}
