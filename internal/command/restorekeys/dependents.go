package restorekeys

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// deletionPollInterval is long, because each poll reads all objects.
const deletionPollInterval = 3 * time.Second

// differWithDependents is the differ for --with-dependents.
func (r *Restore) differWithDependents(ctx context.Context, former scan) (difference, error) {
	named, err := former.collect(r.Keys, func(string, *mvccpb.KeyValue) bool { return true })
	if err != nil {
		return difference{}, err
	}

	roots, err := r.rootsAmong(ctx, objectsIn(named), former)
	if err != nil {
		return difference{}, err
	}

	prefixes := prefixesOf(roots)
	if len(prefixes) == 0 { // an encrypted value, or that of another program, is restored by its key
		return r.differInSelection(ctx, former)
	}

	isCandidate := roots.Candidates()
	candidates, err := former.collect(prefixes, func(key string, kv *mvccpb.KeyValue) bool {
		o, isObject := kubernetes.Read(key, kv.Value)
		return isObject && isCandidate(o)
	})
	if err != nil {
		return difference{}, err
	}

	family := roots.WithDependents(objectsIn(candidates))
	d := difference{keys: named, spans: slices.Concat(prefixes, r.Keys), hadAny: true}
	d.isSelected = func(key string) bool { return d.keys[key] != nil }
	for _, o := range family[len(roots):] {
		d.keys[o.Key] = candidates[o.Key]
	}

	if err := r.awaitDeletion(ctx, &d, family); err != nil {
		return d, err
	}
	return d, checkRootsStay(roots, d.verdicts)
}

// rootsAmong returns the objects that have the namespaces of a kube-apiserver beside them, now or in the former state.
func (r *Restore) rootsAmong(ctx context.Context, objects []kubernetes.Object, former scan) (kubernetes.Roots, error) {
	known, err := r.readServers(ctx, objects)
	if err != nil {
		return nil, err
	}

	isForeign := func(o kubernetes.Object) bool { return known.prefixOf(o) == "" }
	if slices.ContainsFunc(objects, isForeign) {
		err = former(namespacesBeside(objects), func(key string, kv *mvccpb.KeyValue) { known.observe(key, kv.GetValue()) })
	}
	return slices.DeleteFunc(objects, isForeign), err
}

// objectsIn returns the objects among some keys, sorted by key.
func objectsIn(all keys) (objects []kubernetes.Object) {
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if o, isObject := kubernetes.Read(key, all[key].Value); isObject {
			objects = append(objects, o)
		}
	}
	return objects
}

func prefixesOf(objects []kubernetes.Object) (spans keyhistory.Spans) {
	for _, o := range objects {
		span := keyhistory.Span{Key: o.Prefix(), IsPrefix: true}
		if span.Key != "" && !slices.Contains(spans, span) {
			spans = append(spans, span)
		}
	}
	return spans
}

// awaitDeletion reads the current keys into d, once Kubernetes has finished deleting the family.
func (r *Restore) awaitDeletion(ctx context.Context, d *difference, family []kubernetes.Object) (err error) {
	for deadline := time.Now().Add(r.Timeout); ; sleep.For(ctx, deletionPollInterval) {
		undo := kubernetes.NewUndo(family)
		d.now, d.revision, err = r.readKeys(ctx, 0, d.spans, func(kv *mvccpb.KeyValue) bool {
			undo.Observe(string(kv.Key), kv.Value)
			return d.isSelected(string(kv.Key))
		})

		o, isUnderWay := undo.UnderWay()
		switch {
		case err != nil:
			return err
		case !isUnderWay:
			d.verdicts = undo.Verdicts()
			return nil
		case r.DryRun || time.Now().After(deadline):
			return exit.NotNow(fmt.Errorf("nothing was changed, because Kubernetes is still deleting %s", o)).
				WithHintf("run this command again when it is gone; if it stays, check its finalizers")
		}
		logrole.Activity.In(r.Log).Infof("waiting until Kubernetes has deleted %s", o)
	}
}

// checkRootsStay refuses an undo of which nothing would last.
func checkRootsStay(roots kubernetes.Roots, verdicts map[string]kubernetes.Verdict) error {
	stays := func(o kubernetes.Object) bool {
		reasons := []string{kubernetes.Terminating, kubernetes.Orphaned, kubernetes.Allocated}
		return !slices.Contains(reasons, verdicts[o.Key].Reason)
	}
	if slices.ContainsFunc(roots, stays) {
		return nil
	}

	o := roots[0]
	if verdict := verdicts[o.Key]; verdict.Reason == kubernetes.Allocated {
		return exit.Refused(fmt.Errorf("nothing was changed, because %s cannot come back: %s", o, verdict.Note)).
			WithHintf("create it again with kubectl, or delete that Service first")
	}
	return exit.Refused(fmt.Errorf("nothing was changed, because %s would not stay: %s", o, explanations[verdicts[o.Key].Reason])).
		WithHintf("to find where the deletion began, run: `elastic-etcd snapshot log %s`", o.Prefix())
}

// rankObjects makes the objects of Kubernetes follow all other keys, in an order in which they stay.
func rankObjects(changes []*Change) {
	var objects []kubernetes.Object
	byKey := map[string]*Change{}
	for _, c := range writes(changes) {
		if o, isObject := kubernetes.Read(string(c.key), c.value); isObject {
			objects = append(objects, o)
			byKey[o.Key] = c
		}
	}

	for i, o := range kubernetes.WriteOrder(objects) {
		byKey[o.Key].rank = i + 1
	}
}
