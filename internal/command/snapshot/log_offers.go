package snapshot

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// maxOffers bounds the deletions for which a command is printed.
const maxOffers = 10

// offers has the deletions for which an undo is printed, the oldest first. Controllers delete objects of Kubernetes
// too, so the last such deletion need not be the one that the operator wants to undo, and several are kept. Of other
// keys, only the last deletion is kept.
type offers struct {
	deletions []deletion
	hasOthers bool // some were dropped
}

func (o *offers) add(d deletion) {
	cause := d.cause()
	if d.undoable == 0 || (cause != nil && cause.IsRoutine()) {
		return
	}

	if i := slices.IndexFunc(o.deletions, func(other deletion) bool { return other.cause() == cause }); i >= 0 {
		o.deletions = slices.Delete(o.deletions, i, i+1)
		o.hasOthers = o.hasOthers || cause == nil
	}
	isSuperseded := func(other deletion) bool { return other.isUndone() || other.hasSameWarning(d) }
	o.deletions = append(filter.Drop(o.deletions, isSuperseded), d)

	if len(o.deletions) > maxOffers {
		i := o.oldestOfCommonestType()
		o.deletions = slices.Delete(o.deletions, i, i+1)
		o.hasOthers = true
	}
}

// oldestOfCommonestType chooses what to drop, so that a busy controller does not displace the operator's deletion.
func (o *offers) oldestOfCommonestType() (index int) {
	counts := map[string]int{}
	for _, d := range o.deletions {
		counts[d.objectType()]++
	}

	for i, d := range o.deletions {
		if counts[d.objectType()] > counts[o.deletions[index].objectType()] {
			index = i
		}
	}
	return index
}

// split returns the deletions whose undo is offered, and the encrypted objects that keep others from being offered.
// Kubernetes may mark an object for deletion in an earlier write. If the object is encrypted, that mark cannot be read,
// so the revision to go back to is unknown.
func (o *offers) split() (offered []deletion, mayBeMarked []*kubernetes.Encrypted) {
	for i, d := range o.deletions {
		isLast := i == len(o.deletions)-1 // its undo may have been interrupted
		switch cause := d.cause(); {
		case cause == nil:
			offered = append(offered, d)
		case cause.HasLostContainer(), cause.IsUndone && !isLast:
		case cause.MayBeMarked == nil:
			offered = append(offered, d)
		case !slices.Contains(mayBeMarked, cause.MayBeMarked):
			mayBeMarked = append(mayBeMarked, cause.MayBeMarked)
		}
	}
	return offered, mayBeMarked
}

// hasSameWarning reports whether two deletions get no offer because of the same encrypted object. They result in one
// warning, so only one of them has to be kept.
func (d deletion) hasSameWarning(other deletion) bool {
	a, b := d.cause(), other.cause()
	return a != nil && b != nil && a.MayBeMarked != nil && a.MayBeMarked == b.MayBeMarked
}

func (d deletion) isUndone() bool { return d.cause() != nil && d.cause().IsUndone }

func (d deletion) objectType() string {
	if cause := d.cause(); cause != nil {
		return cause.Object.Type()
	}
	return ""
}
