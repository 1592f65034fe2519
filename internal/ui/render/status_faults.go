package render

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Faults are causes of trouble that the status of a cluster does not have. Only a terminal shows them.
type Faults struct {
	// Mistakes are the settings of this host that keep its etcd from starting.
	Mistakes []Mistake
	// Expired are the members whose certificate has expired, or is not yet valid, by this host's clock.
	Expired   []joiner.ID
	HasSecret bool // so maintain renews the certificates
	// BucketErrors has the error of each member's host that cannot read the bucket.
	BucketErrors map[joiner.ID]string
}

// Mistake is an error in a file.
type Mistake struct {
	Place string // FILE or FILE:LINE
	Text  advice.Advice
}

// lacksDisk reports whether the steps are about this host's missing disk.
func (ss StatusScreen) lacksDisk() bool {
	return ss.Status.Quorum && ss.Status.Unmounted != nil
}

func (ss StatusScreen) membersWith(has func(joiner.ID) bool) []joiner.Member {
	return filter.Keep(rollout.ByName(ss.Status.Cluster.Members), func(m joiner.Member) bool { return has(m.ID) })
}

func (ss StatusScreen) hasExpired(id joiner.ID) bool {
	return slices.Contains(ss.Extras.Faults.Expired, id)
}

func (ss StatusScreen) addExpired(t *trouble) {
	expired := ss.membersWith(ss.hasExpired)
	if len(expired) == 0 {
		return
	}

	form := ExpiryForm(ss.Status, expired, ss.Extras.Faults.HasSecret)
	t.verdicts = append(t.verdicts, form.Verdict)
	t.add(form.Effect, form.Steps...)
}

// ExpiryForm describes members whose certificate has expired, while the cluster has a quorum.
func ExpiryForm(s joiner.Status, expired []joiner.Member, hasSecret bool) advice.Form {
	names := StatusScreen{Status: s}.names(expired)
	renew := advice.Of("renew the certificate on %s with your CA.", names)
	if hasSecret {
		renew = advice.Of("renew the certificate on %s, which needs no restart: `elastic-etcd maintain`; "+
			"and start the timer that does so in time: `systemctl enable --now elastic-etcd-maintain.timer`", names)
	}

	return advice.Form{
		Verdict: "The certificate of " + names + " has expired",
		Effect:  "Clients can connect only to the other members.",
		Steps: []advice.Advice{
			renew, advice.Of("if that does not help, compare the clocks of the hosts: `date -u`"),
		},
	}
}

// dialPrefix matches how Go's library begins the error of a connection. A host has reported the error as a text.
var dialPrefix = regexp.MustCompile(`dial tcp:? (\S+: )?(connect: )?`)

func (ss StatusScreen) addBucketErrors(t *trouble) {
	failures := ss.Extras.Faults.BucketErrors
	failing := ss.membersWith(func(id joiner.ID) bool { return failures[id] != "" })
	if len(failing) == 0 {
		return
	}

	place, first := BackupPlace(ss.Extras.Backup.Kind, ss.Extras.Backup.Place), failing[0]
	verdict, effect := "The backups have stopped", "Clients are not affected, but their new writes have no backup."
	if len(failing) < len(ss.Status.Cluster.Members) {
		verdict, effect = "The backups fail on "+ss.names(failing), "Clients are not affected."
	}

	t.verdicts = append(t.verdicts, verdict+": "+place+" cannot be read")
	t.add(effect)
	t.add(fmt.Sprintf("%s reports: %s", nameCell(ss.Status, first).Text,
		format.Printable(dialPrefix.ReplaceAllString(failures[first.ID], "$1"))),
		advice.Of("check that the bucket's server is up, that the hosts reach it, and that it accepts their keys. "+
			"The backups then resume by themselves."),
		advice.Of("meanwhile, to save a snapshot on this host's disk, run: `elastic-etcd snapshot save`"))
}
