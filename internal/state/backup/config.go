package backup

import (
	"cmp"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// The defaults of snapshot save.
const (
	DefaultDir  = "/var/backups/etcd"
	DefaultKeep = 7
)

// DirOfUnit returns the default directory of a unit that must leave DefaultDir to another one. It is below that, so
// that it is on the same disk, and outlasts the same reinstallations.
func DirOfUnit(unit string) string {
	return filepath.Join(DefaultDir, "unit-"+strings.TrimSuffix(unit, ".service"))
}

// noBucket is the value of --bucket that keeps the snapshots out of the token's bucket.
const noBucket = "no"

// Config has the settings for snapshots. Its methods validate only what they use, because a bad value must not keep etcd down.
type Config struct {
	Dir          string // "" means DefaultDir
	Keep         int    // how many daily snapshots of the timeline are kept, and how many manual ones
	Recipients   snapfile.Recipients
	Bucket       string
	Token        string // --discovery
	Program      string // --run
	Every        string
	ChangesEvery string
	Budget       string

	TimerEnabled time.Time // see TimerEnabledAt
}

// ReadConfig returns what the variables of a host set.
func ReadConfig(env environ.Vars) Config {
	value := func(flag string) string { return env.Get(environ.OfFlag(flag)) }
	c := Config{
		Dir:          value("snapshot-dir"),
		Keep:         DefaultKeep,
		Bucket:       value("snapshot-bucket"),
		Token:        value("discovery"),
		Program:      value("snapshot-run"),
		Every:        value("snapshot-every"),
		ChangesEvery: value("snapshot-changes-every"),
		Budget:       value("snapshot-budget"),
	}
	if to := value("snapshot-recipient"); to != "" {
		c.Recipients = snapfile.Recipients{to}
	}

	if keep, err := strconv.Atoi(value("snapshot-keep")); err == nil && keep > 0 {
		c.Keep = keep
	}

	return c
}

// Timer is the timer for daily snapshots.
const Timer = "elastic-etcd-snapshot.timer"

// TimerEnabledAt returns when the timer for daily snapshots was enabled, or zero. It also looks in /run, because the
// hook that a package installs in etcd's unit enables the timer only until the next boot.
func TimerEnabledAt(root string) (at time.Time) {
	for _, dir := range []string{"/run/systemd/system", "/etc/systemd/system"} {
		dir = filepath.Join("/", root, dir)
		if target, _ := os.Readlink(filepath.Join(dir, Timer)); target == os.DevNull { // it is masked
			return time.Time{}
		}
		if link, err := os.Lstat(filepath.Join(dir, "timers.target.wants", Timer)); err == nil {
			at = link.ModTime()
		}
	}
	return at
}

// Directory returns the path of this host's snapshots.
func (c Config) Directory() string { return cmp.Or(c.Dir, DefaultDir) }

// Encrypts reports whether there is a recipient.
func (c Config) Encrypts() bool { return len(c.Recipients) > 0 }

// ReadFrom returns the URL or the path at which commands look for snapshots. Unlike WriteTo, it does not depend on a
// recipient, because an operator's machine has none.
func (c Config) ReadFrom() string {
	if c.defaultsToToken() {
		return c.Token
	}
	return c.WriteTo()
}

// WriteTo returns the URL or the path that gets both the daily and the frequent snapshots.
func (c Config) WriteTo() string { return cmp.Or(c.URL(), c.Directory()) }

func (c Config) defaultsToToken() bool { return c.Bucket == "" && bucket.IsURL(c.Token) }

// URL returns the URL of the bucket for uploads, which may be invalid, or "" if there is none.
func (c Config) URL() string {
	switch {
	case c.Bucket == noBucket:
		return ""
	case c.defaultsToToken() && c.Encrypts():
		return c.Token
	}
	return c.Bucket
}

// Location returns the bucket for uploads, or nil if there is none. A token's bucket is used only for encrypted snapshots,
// whereas a bucket that the operator has named is an error without a recipient.
func (c Config) Location() (*bucket.Location, error) {
	at, err := ParseBucket(c.URL())
	if at != nil && !c.Encrypts() {
		return nil, exit.Usagef("only encrypted snapshots are uploaded to a bucket: %s", recipientHint).About("snapshot-bucket")
	}
	return at, err
}

// ParseBucket parses a value of --snapshot-bucket. It returns nil if that names no bucket.
func ParseBucket(value string) (*bucket.Location, error) {
	if value == "" || value == noBucket {
		return nil, nil
	}
	at, err := bucket.Parse(value)
	if err != nil {
		return nil, exit.Usagef("the bucket for snapshots: %w", err).About("snapshot-bucket")
	}
	if _, name := splitLocation(at); name != "" {
		return nil, exit.Usagef("the bucket for snapshots must be a directory, but its URL ends in the name of a file").About("snapshot-bucket")
	}
	return &at, nil
}

// CheckProgram returns a usage error if the program would get plain snapshots. Nothing tells where it takes them.
func (c Config) CheckProgram() error {
	if c.Program == "" || c.Encrypts() {
		return nil
	}
	return exit.Usagef("only encrypted snapshots are passed to a program: %s", recipientHint).About("snapshot-run")
}

// Uploads reports whether there is a usable bucket or program.
func (c Config) Uploads() bool {
	at, _ := c.Location()
	return at != nil || (c.Program != "" && c.Encrypts())
}

// Report describes the destination of the snapshots, without reading it.
func (c Config) Report() snapcatalog.BackupReport {
	r := snapcatalog.BackupReport{
		Kind:           snapcatalog.ToDirectory,
		Place:          c.Directory(),
		Scheduled:      !c.TimerEnabled.IsZero(),
		Encrypts:       c.Encrypts(),
		DeclinesBucket: c.Bucket == noBucket,
	}
	switch {
	case c.URL() != "":
		at, _ := bucket.Parse(c.URL()) // Location reports an invalid URL
		at, _ = splitLocation(at)
		r.Kind = snapcatalog.ToBucket
		r.Place = at.Bucket
		r.PlaceID = snapfile.Sum([]byte(at.Path()))[:16]
	case c.Program != "":
		r.Kind = snapcatalog.ToProgram
		r.Place = c.Program
	}

	return r
}

var recipientHint = "set " + environ.OfFlag("snapshot-recipient") + " to a public key from age-keygen"

// Warning says that the token's bucket gets no snapshots because they are not encrypted, or is "".
func (c Config) Warning() string {
	if !c.defaultsToToken() || c.Encrypts() {
		return ""
	}
	return "snapshots are not uploaded to the bucket of the token, because they are not encrypted: " + recipientHint +
		", or set " + environ.OfFlag("snapshot-bucket") + "=" + noBucket
}

// Schedule returns that of the frequent snapshots. An invalid value turns them off, and CheckFrequent reports it.
func (c Config) Schedule() (s snapring.Schedule, isOn bool) {
	s, isOn, _ = snapring.ParseSchedule(c.Every)
	return s, isOn
}

// Delay returns the result of snapring.Schedule.Delay. An invalid value gives none.
func (c Config) Delay() time.Duration {
	schedule, _ := c.Schedule()
	interval, _ := snapring.ParseChangesInterval(c.ChangesEvery)
	return schedule.Delay(interval)
}

// CheckFrequent returns a usage error if a setting of the frequent snapshots is invalid.
func (c Config) CheckFrequent() error {
	if _, _, err := snapring.ParseSchedule(c.Every); err != nil {
		return exit.Usagef("--snapshot-every: %w", err).About("snapshot-every")
	}
	if _, err := snapring.ParseChangesInterval(c.ChangesEvery); err != nil {
		return exit.Usagef("--snapshot-changes-every: %w", err).About("snapshot-changes-every")
	}
	if _, err := snapring.ParseBudget(c.Budget); err != nil {
		return exit.Usagef("--snapshot-budget: %w", err).About("snapshot-budget")
	}
	return nil
}
