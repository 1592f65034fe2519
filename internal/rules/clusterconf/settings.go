package clusterconf

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Name is the variable of a setting, such as ETCD_LOG_LEVEL.
type Name string

// The settings to which rules refer.
const (
	Quota               Name = "ETCD_QUOTA_BACKEND_BYTES"
	CompactionMode      Name = "ETCD_AUTO_COMPACTION_MODE"
	CompactionRetention Name = "ETCD_AUTO_COMPACTION_RETENTION"
	HeartbeatInterval   Name = "ETCD_HEARTBEAT_INTERVAL"
	ElectionTimeout     Name = "ETCD_ELECTION_TIMEOUT"
	MaxRequest          Name = "ETCD_MAX_REQUEST_BYTES"
	Recipient           Name = "ELASTIC_ETCD_SNAPSHOT_RECIPIENT"
	Bucket              Name = "ELASTIC_ETCD_SNAPSHOT_BUCKET"
	SnapshotEvery       Name = "ELASTIC_ETCD_SNAPSHOT_EVERY"
	SnapshotBudget      Name = "ELASTIC_ETCD_SNAPSHOT_BUDGET"
	DeadAfter           Name = "ELASTIC_ETCD_DEAD_AFTER"
	Timeout             Name = "ELASTIC_ETCD_TIMEOUT"
	CertNames           Name = "ELASTIC_ETCD_CERT_NAMES"
	// BucketCredentials is not a variable. Its value is encrypted: see EncryptCredentials.
	BucketCredentials Name = "bucket-credentials"
)

// IsEtcds reports whether etcd reads the setting, so that a change needs a restart.
func (n Name) IsEtcds() bool { return strings.HasPrefix(string(n), "ETCD_") }

// Flag returns the name of the setting as a flag of etcd or of elastic-etcd.
func (n Name) Flag() string {
	bare := strings.TrimPrefix(strings.TrimPrefix(string(n), "ELASTIC_"), "ETCD_")
	return strings.ToLower(strings.ReplaceAll(bare, "_", "-"))
}

// Setting describes what the cluster may hold under a name.
type Setting struct {
	Name  Name
	Usage string
	// Default is the value of a host that sets none, in the form that Parse returns, or "" if that depends on the version.
	Default string
	// MustAgree is set if hosts with different values can cause trouble. Package risk decides how urgent that is.
	MustAgree bool
	parse     parser
}

// Settings is the list of all settings. It has no path, program, URL of a member or name, so whoever can sign a record still
// cannot run code on the hosts. The lower limits keep a value from blocking the requests that would take it back. Every
// version of etcd from 3.4 on knows these flags.
var Settings = []Setting{
	{Name: Quota, Usage: "size at which the database rejects writes, such as 8GB", Default: "2147483648", MustAgree: true, parse: size(1e6, 1e12)},
	{Name: CompactionMode, Usage: "periodic or revision", Default: "periodic", MustAgree: true, parse: oneOf("periodic", "revision")},
	{Name: CompactionRetention, Usage: "history to keep: a duration, a number of revisions, or 0 for all", Default: "0", MustAgree: true, parse: retention},
	{Name: HeartbeatInterval, Usage: "time between the leader's heartbeats, such as 250ms", Default: "100", MustAgree: true,
		parse: ticks(time.Millisecond, 10, 10_000)},
	{Name: ElectionTimeout, Usage: "time without a heartbeat before an election, such as 2.5s", Default: "1000", MustAgree: true,
		parse: ticks(time.Millisecond, 100, 50_000)},
	{Name: MaxRequest, Usage: "size of the largest request", Default: "1572864", MustAgree: true, parse: size(1e6, 1e9)},
	{Name: "ETCD_MAX_TXN_OPS", Usage: "most operations in one transaction", Default: "128", MustAgree: true, parse: count(128, 1e6)},
	{Name: "ETCD_AUTH_TOKEN_TTL", Usage: "how long an unused login stays valid", Default: "300", MustAgree: true, parse: ticks(time.Second, 30, 1e8)},
	{Name: "ETCD_SNAPSHOT_COUNT", Usage: "raft entries between two raft snapshots", parse: count(100, 1e7)},
	{Name: "ETCD_MAX_WALS", Usage: "number of old WAL files to keep", Default: "5", parse: count(1, 1e4)},
	{Name: "ETCD_LOG_LEVEL", Usage: "debug, info, warn, error, panic or fatal", Default: "info", parse: oneOf("debug", "info", "warn", "error", "panic", "fatal")},
	{Name: "ETCD_METRICS", Usage: "basic, or extensive for histograms of requests", Default: "basic", parse: oneOf("basic", "extensive")},

	{Name: Recipient, Usage: "age public keys that snapshots are encrypted to", MustAgree: true, parse: recipients},
	{Name: Bucket, Usage: "s3:// URL that snapshots are uploaded to, or no", MustAgree: true, parse: bucketURL},
	{Name: SnapshotEvery, Usage: "interval of frequent snapshots, auto or off", Default: "off", parse: schedule},
	{Name: "ELASTIC_ETCD_SNAPSHOT_CHANGES_EVERY", Usage: "interval at which auto saves what has changed", Default: "1m", parse: changesInterval},
	{Name: SnapshotBudget, Usage: "space for frequent snapshots", Default: "4GB", parse: budget},
	{Name: "ELASTIC_ETCD_SNAPSHOT_KEEP", Usage: "number of daily snapshots to keep on a host", Default: "7", parse: count(1, 1e4)},
	{Name: "ELASTIC_ETCD_DEFRAG", Usage: "auto or no", Default: "auto", parse: oneOf("auto", "no")},
	{Name: "ELASTIC_ETCD_DEFRAG_HOURS", Usage: "daily window for defragmentation, such as 22:30-04:00", parse: hours},
	{Name: DeadAfter, Usage: "how long a member must be down to count as dead", Default: "1m", parse: duration(time.Second)},
	{Name: Timeout, Usage: "longest wait for other hosts", Default: "5m", parse: duration(30 * time.Second)},
	{Name: CertNames, Usage: "further names and addresses in the members' certificates", MustAgree: true, parse: hostNames},
	{Name: "ELASTIC_ETCD_CERT_LIFETIME", Usage: "how long the members' certificates are valid", Default: "8760h", parse: duration(time.Hour)},

	{Name: BucketCredentials, Usage: "the keys for the bucket, from --bucket-credentials", parse: ciphertext},
}

// FlagOf returns the flag for a variable, or for a flag with or without dashes.
func FlagOf(spelling string) string {
	return Name(strings.ToUpper(strings.TrimLeft(spelling, "-"))).Flag()
}

// Find returns the setting for any spelling that FlagOf accepts.
func Find(spelling string) (Setting, error) {
	flag := FlagOf(spelling)
	var flags []string
	for _, s := range Settings {
		if s.Name.Flag() == flag {
			return s, nil
		}
		flags = append(flags, s.Name.Flag())
	}
	return Setting{}, fmt.Errorf("%.80q cannot be set for the cluster%s", spelling, format.Suggestion("", flag, flags))
}

// Lookup returns the setting of a stored name, which a newer release may have added.
func Lookup(name Name) (_ Setting, isKnown bool) {
	i := slices.IndexFunc(Settings, func(s Setting) bool { return s.Name == name })
	if i < 0 {
		return Setting{}, false
	}
	return Settings[i], true
}

// Parse validates a value as the operator has typed it, and returns it in the form that the setting's reader expects.
func (s Setting) Parse(text string) (string, error) {
	value, err := s.parse(strings.TrimSpace(text))
	if err != nil {
		return "", fmt.Errorf("%s cannot be %.80q: %w", s.Name, text, err)
	}
	return value, nil
}

// Normalize returns a host's own value in the form that Parse returns, if the cluster could hold it.
func (s Setting) Normalize(text string) string {
	if value, err := s.Parse(text); err == nil {
		return value
	}
	return text
}
