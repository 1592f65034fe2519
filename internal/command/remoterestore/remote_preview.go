package remoterestore

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// preview is what the operator must know before a restore.
type preview struct {
	facts               []screen.Fact
	losses, precautions []string
}

func newPreview(s backup.Choice, host string, precautions []string, keepsUsers bool, now time.Time) (p preview) {
	taken := s.FileTime()
	p.facts = []screen.Fact{
		{Name: "Snapshot", Value: fmt.Sprintf("%s (%s)", s.Name, format.Bytes(s.Size))},
		{Name: "Taken", Value: fmt.Sprintf("%s, %s ago", taken.UTC().Format(time.DateTime+" UTC"), now.Sub(taken).Round(time.Second))},
		{Name: "From", Value: s.Store.SignedAs()},
		{Name: "Revision", Value: fmt.Sprintf("%d of cluster %s", revisionOf(s), s.Cluster)},
	}
	users := "including changes to users and permissions"
	keysFrom := screen.Fact{Name: "Keys from", Value: s.State().When(now)}
	switch isRewound := revisionOf(s) != s.FileRevision(); {
	case s.NeedsRebuild():
		added := screen.Fact{Name: "Changes", Value: fmt.Sprintf("those after revision %d are added", s.Changes.After)}
		p.facts = append(p.facts, added, keysFrom)
	case isRewound:
		p.facts = append(p.facts, keysFrom)
		users = "and the changes to users and permissions after the snapshot"
	}

	if keepsUsers {
		users = "except the changes to users and permissions that the latest backup has"
	}

	p.facts = append(p.facts, screen.Fact{Name: "Host", Value: host})

	p.losses = []string{fmt.Sprintf("Every write after revision %d, %s.", revisionOf(s), users)}
	if !s.Quorum {
		p.losses = append(p.losses, "The member had no quorum, so it may have lacked writes from long before that time.")
	}

	for _, text := range precautions {
		p.precautions = append(p.precautions, text+".")
	}

	return p
}

// addUpload says what this machine sends, which takes a while on a slow link.
func (p *preview) addUpload(size int64, to string) {
	p.facts = append(p.facts, screen.Fact{Name: "Upload", Value: fmt.Sprintf("up to %s from this machine to %s", format.Bytes(size), to)})
}

// Draw implements screen.Drawer.
func (p preview) Draw(page *screen.Page) {
	page.Facts(p.facts...)
	page.Section("Will be lost", p.losses...)
	page.Section("Make sure", p.precautions...)
}
