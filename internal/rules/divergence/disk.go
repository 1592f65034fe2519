package divergence

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// Disk is the database of a stopped member.
type Disk struct {
	Revision int64
	// Newest is the last put whose key still exists, or zero. A deletion would prove nothing, because a cluster that
	// has never had the key gives the same response.
	Newest Key
	// Keys has the disk's version of Newest and of each key in the samples, unless the disk lacks that key.
	Keys map[string]Key
}

// difference is equal for two members if they contradict the disk in the same way.
type difference struct {
	text   string
	theirs Key
}

// Compare compares the disk with samples from its own revision or, if that is compacted, from a later one.
func (d Disk) Compare(samples []Sample) (result joiner.KeyComparison) {
	reportedBy := map[difference][]joiner.ID{}
	for _, s := range samples {
		found := d.differences(s)
		for diff := range found {
			reportedBy[diff] = append(reportedBy[diff], s.Member)
		}
		if len(found) == 0 && d.isConfirmedBy(s) {
			result.Agreeing = append(result.Agreeing, s.Member)
		}
	}

	if len(reportedBy) == 0 {
		return result
	}

	commonest := slices.MinFunc(slices.Collect(maps.Keys(reportedBy)), func(a, b difference) int {
		return cmp.Or(len(reportedBy[b])-len(reportedBy[a]), cmp.Compare(a.text, b.text))
	})
	result.Difference, result.Differing = commonest.text, reportedBy[commonest]
	return result
}

func (d Disk) differences(s Sample) map[difference]bool {
	found := map[difference]bool{}
	if s.IsBehind {
		found[difference{text: fmt.Sprintf("it has revision %d, which the cluster has not reached", d.Revision)}] = true
	}

	for request, response := range s.Responses {
		_, isOnDisk := d.Keys[request.Name]
		if isOnDisk && len(response.Keys) == 0 && s.Revision == d.Revision {
			text := fmt.Sprintf("it has the key %.80q, which the cluster lacked at revision %d", request.Name, d.Revision)
			found[difference{text: text}] = true
		}

		for _, theirs := range response.Keys {
			if diff, differs := d.differenceTo(theirs); differs {
				found[diff] = true
			}
		}
	}

	return found
}

// differenceTo compares a member's key with the disk, although the sample may be from a later revision. If the key was
// created by the disk's revision, it has existed ever since, because a deletion would have given it another create
// revision. So the disk must have it too. If it has not been modified since, the disk must have the same version.
func (d Disk) differenceTo(theirs Key) (_ difference, differs bool) {
	own := d.Keys[theirs.Name]
	switch {
	case theirs.Created > d.Revision:
	case theirs.Created != own.Created:
		text := fmt.Sprintf("it lacks the key %.80q that the cluster created at revision %d", theirs.Name, theirs.Created)
		return difference{text: text}, true
	case theirs.Modified <= d.Revision && theirs != own:
		text := fmt.Sprintf("its key %.80q differs from the cluster's at revision %d", theirs.Name, d.Revision)
		return difference{text, theirs}, true
	}
	return difference{}, false
}

// isConfirmedBy requires the newest put. Older keys may be equal in two histories that have parted later, as after a
// restore with etcdutl.
func (d Disk) isConfirmedBy(s Sample) bool {
	return slices.Contains(s.Responses[Request{Name: d.Newest.Name}].Keys, d.Newest)
}

// KeyDifference is a key in which a disk differs from a member, with the revisions of its last change. A revision is 0 where
// the key is missing.
type KeyDifference struct {
	Name        string
	Own, Theirs int64
}

// DifferencesTo compares a range of keys: the names that the disk has in it, and a member's keys. If those are from a later
// revision, a key that the member lacks or has changed since may be no difference.
func (d Disk) DifferencesTo(own []string, theirs []Key, isLater bool) (found []KeyDifference) {
	isAtMember := map[string]bool{}
	for _, key := range theirs {
		isAtMember[key.Name] = true
		if _, differs := d.differenceTo(key); differs {
			found = append(found, KeyDifference{key.Name, d.Keys[key.Name].Modified, key.Modified})
		}
	}

	for _, name := range own {
		if !isAtMember[name] && !isLater {
			found = append(found, KeyDifference{Name: name, Own: d.Keys[name].Modified})
		}
	}
	return found
}

// OldestFirst orders differences by when they arose. After one lost write, all later revisions are shifted, so only the
// first difference shows the cause.
func OldestFirst(a, b KeyDifference) int {
	return cmp.Or(cmp.Compare(max(a.Own, a.Theirs), max(b.Own, b.Theirs)), cmp.Compare(a.Name, b.Name))
}
