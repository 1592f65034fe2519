package setup

import (
	"fmt"
	"io"
	"slices"

	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Action is a kind of change.
type Action string

// The actions, in the order in which setup performs them.
const (
	Unmask            Action = "unmask"
	CreateUser        Action = "create-user"
	CreateDir         Action = "create-dir"
	CreateUnit        Action = "create-unit"
	UsePackages       Action = "use-packages"
	ChooseTLSDir      Action = "choose-tls-dir"
	ArchiveUnformed   Action = "archive-unformed"
	ArchiveSecret     Action = "archive-secret"
	KeepData          Action = "keep-data"
	ChangeOwner       Action = "change-owner"
	InstallSecret     Action = "install-secret"
	Write             Action = "write"
	Archive           Action = "archive"
	Inherit           Action = "inherit"
	Disinherit        Action = "disinherit"
	AllowBootstrap    Action = "allow-founding"
	ForbidBootstrap   Action = "forbid-founding"
	AllowPackages     Action = "allow-packages"
	OpenFirewall      Action = "open-firewall"
	InstallUnit       Action = "install-unit"
	RemoveUnit        Action = "remove-unit"
	ScheduleSnapshots Action = "schedule-snapshots"
	Disable           Action = "disable"
	Enable            Action = "enable"
	Start             Action = "start"
	Stop              Action = "stop"
)

// wording holds two messages for each action: one for a real run, and one for a dry run.
var wording = map[Action][2]string{
	Unmask:      {"Unmasked %s.", "Would unmask %s."},
	CreateUser:  {"Created the user %s.", "Would create the user %s."},
	CreateDir:   {"Created %s for etcd's data.", "Would create %s for etcd's data."},
	CreateUnit:  {"Created the unit %s.", "Would create the unit %s."},
	UsePackages: {"The unit runs etcd from the packages in %s.", "Would let the unit run etcd from the packages in %s."},
	AllowPackages: {"If the unit's own etcd is too old for the cluster, it runs etcd from a package in %s.",
		"Would let the unit run etcd from a package in %s, if its own etcd is too old for the cluster."},
	ChooseTLSDir: {"The certificates are in %s, where etcd's container can see them.",
		"Would put the certificates into %s, where etcd's container can see them."},
	ArchiveUnformed: {"Archived the data of a cluster that never formed as %s.",
		"Would stop etcd, and archive the data of a cluster that never formed in %s."},
	ArchiveSecret: {"Kept the former secret as %s.", "Would stop etcd, and keep the former secret as %s."},
	KeepData:      {"Kept the data in %s, which belongs to this cluster.", "Would keep the data in %s, which belongs to this cluster."},
	ChangeOwner:   {"Made etcd's user the owner of %s.", "Would make etcd's user the owner of %s."},
	Stop:          {"Stopped %s.", "Would stop %s."},
	InstallSecret: {"Installed the secret as %s, readable only by root.", "Would install the secret as %s, readable only by root."},
	Write:         {"Wrote %s:", "Would write %s:"},
	Archive: {"Archived the empty cluster that etcd's package had started as %s.",
		"Would stop the empty cluster that etcd's package has started, and archive it in %s."},
	Inherit:    {"This host inherits from the members: %s.", "Would let this host inherit from the members: %s."},
	Disinherit: {"Removed the inherited settings: %s.", "Would remove the inherited settings: %s."},
	AllowBootstrap: {"This host is allowed to bootstrap the cluster until it is a member (%s).",
		"Would allow this host to bootstrap the cluster until it is a member (%s)."},
	ForbidBootstrap: {"This host is no longer allowed to bootstrap a cluster (removed %s).",
		"Would prevent this host from bootstrapping a cluster (remove %s)."},
	OpenFirewall: {"Opened the firewall with: %s", "Would open the firewall with: %s"},
	InstallUnit:  {"Installed %s.", "Would install %s."},
	RemoveUnit: {"Removed %s, which overrode the unit of the package.",
		"Would remove %s, which overrides the unit of the package."},
	ScheduleSnapshots: {"A timer saves a snapshot every day in %s, readable only by root.",
		"Would let a timer save a snapshot every day in %s, readable only by root."},
	Disable: {"Disabled and stopped %s.", "Would disable and stop %s."},
	Enable:  {"Enabled %s.", "Would enable %s."},
	Start:   {"Started %s.", "Would start %s."},
}

// Change is an action, together with the file or unit that it applies to.
type Change struct {
	Action Action `json:"action"`
	What   string `json:"what"`
}

// Report is the output of setup. docs/reference/json.md explains the keys.
type Report struct {
	Changed  bool            `json:"changed"`
	DryRun   bool            `json:"dry_run"`
	Unit     string          `json:"unit"`
	Member   *string         `json:"member"`
	PeerURLs []string        `json:"peer_urls"`
	File     string          `json:"file"`
	Text     string          `json:"text"`
	Changes  []Change        `json:"changes"`
	Warnings []advice.Advice `json:"warnings"`
	Serves   bool            `json:"serves"`
	// ClusterSettings are the settings that this host takes from the cluster. They are known once etcd serves.
	ClusterSettings []string `json:"cluster_settings"`

	Firewall []string `json:"-"` // the warnings that are about the firewall
	Stopped  bool     `json:"-"` // etcd was left stopped on a host that has no data
	LacksNew bool     `json:"-"` // this host is in the list, and --new would make it an initial member

	isUnitOnly bool
	isFrequent bool // frequent snapshots are on
	backups    backup.Config
	metrics    string // what --metrics-dir does, if it was given
	uploads    string // what happens to the snapshots after they are saved
}

func (r Report) hasAction(action Action) bool {
	return slices.ContainsFunc(r.Changes, func(c Change) bool { return c.Action == action })
}

// WriteJSON prints the report as JSON.
func (r Report) WriteJSON(w io.Writer) error {
	r.Changed = len(r.Changes) > 0
	r.PeerURLs, r.Changes, r.Warnings = format.NotNull(r.PeerURLs), append([]Change{}, r.Changes...), append([]advice.Advice{}, r.Warnings...)
	r.ClusterSettings = format.NotNull(r.ClusterSettings)
	return format.WriteJSON(w, r)
}

func (r Report) describe(c Change) string {
	if r.DryRun {
		return fmt.Sprintf(wording[c.Action][1], c.What)
	}
	return fmt.Sprintf(wording[c.Action][0], c.What)
}

// stoppedText introduces restoreCommand.
func (r Report) stoppedText() string {
	key := "An encrypted snapshot also needs --identity=KEY-FILE."
	if r.needsIdentity() {
		key = "Copy their private key to ./" + risk.IdentityFile + " first."
	}
	return "etcd is enabled, but not started. If your snapshots are not at the place below, pass their s3:// URL, directory or file instead. " +
		key + " To restore the latest one on this host, run:"
}

func (r Report) needsIdentity() bool { return r.backups.Encrypts() || r.backups.URL() != "" }

func (r Report) restoreCommand() string {
	args := format.ShellWord(r.backups.WriteTo())
	if r.needsIdentity() {
		args = "--identity " + risk.IdentityFile + " " + args
	}
	return fmt.Sprintf("elastic-etcd restore %s && systemctl start %s", args, format.ShellWord(r.Unit))
}

// recordChange adds a change to the report. The caller makes the change, unless this is a dry run.
func (r *Report) recordChange(action Action, what string) {
	r.Changes = append(r.Changes, Change{action, what})
}

func (r *Report) warn(warnings ...string) {
	for _, w := range warnings {
		r.warnf("%s", w)
	}
}

// warnf takes the arguments of advice.Of.
func (r *Report) warnf(format string, args ...any) {
	if w := advice.Of(format, args...); !slices.Contains(advice.Strings(r.Warnings), w.String()) {
		r.Warnings = append(r.Warnings, w)
	}
}
