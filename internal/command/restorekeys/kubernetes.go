package restorekeys

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// Every restore, and every undo, checks the objects of Kubernetes twice: before the writes for harm, and afterwards for
// whether they have stayed.

// settleTime is how long the controllers get to delete a restored object again.
const settleTime = 10 * time.Second

// servers is the set of the prefixes below which a kube-apiserver stores its objects.
type servers map[string]bool

func (s servers) observe(key string, value []byte) {
	if prefix, isNamespace := kubernetes.PrefixOfNamespace(key, value); isNamespace {
		s[prefix] = true
	}
}

// prefixOf returns "" for an object of another program.
func (s servers) prefixOf(o kubernetes.Object) string {
	for _, prefix := range o.PossiblePrefixes() {
		if s[prefix] {
			return prefix
		}
	}
	return ""
}

// namespacesBeside returns where the namespaces would be if a kube-apiserver had stored the objects.
func namespacesBeside(objects []kubernetes.Object) (spans keyhistory.Spans) {
	prefixes := map[string]bool{}
	for _, o := range objects {
		for _, prefix := range o.PossiblePrefixes() {
			prefixes[kubernetes.Namespaces(prefix)] = true
		}
	}
	return spansOf(prefixes)
}

func spansOf(prefixes map[string]bool) (spans keyhistory.Spans) {
	for _, prefix := range slices.Sorted(maps.Keys(prefixes)) {
		spans = append(spans, keyhistory.Span{Key: prefix, IsPrefix: true})
	}
	return spans
}

// readServers finds the kube-apiservers that have namespaces beside some objects now.
func (r *Restore) readServers(ctx context.Context, objects []kubernetes.Object) (servers, error) {
	found := servers{}
	_, err := r.Etcd.Each(ctx, 0, namespacesBeside(objects), func(kv *mvccpb.KeyValue) {
		found.observe(string(kv.Key), kv.Value)
	})
	if err != nil {
		return nil, errReading(err)
	}
	return found, nil
}

// review skips the changes that would harm Kubernetes, and adds notes to others. now has the keys that are deleted.
func (r *Restore) review(ctx context.Context, changes []*Change, now keys) error {
	var objects []kubernetes.Object
	byKey := map[string]*Change{}
	for _, c := range writes(changes) {
		value := c.value
		if c.Action == remove {
			value = now[string(c.key)].GetValue()
		}
		if o, isObject := kubernetes.Read(string(c.key), value); isObject {
			objects = append(objects, o)
			byKey[o.Key] = c
		}
	}

	known, err := r.readServers(ctx, objects)
	if err != nil {
		return err
	}
	for key, c := range byKey {
		known.observe(key, c.value)
	}

	byPrefix := map[string][]kubernetes.Write{}
	for _, o := range objects {
		if prefix := known.prefixOf(o); prefix != "" {
			c := byKey[o.Key]
			c.isWatched = c.Action != remove
			write := kubernetes.Write{Key: o.Key, Value: c.value, Deletes: c.Action == remove}
			byPrefix[prefix] = append(byPrefix[prefix], write)
		}
	}

	for prefix, planned := range byPrefix {
		review := kubernetes.NewReview(prefix, planned)
		_, _, err := r.readKeys(ctx, 0, keyhistory.Spans{{Key: prefix, IsPrefix: true}}, func(kv *mvccpb.KeyValue) bool {
			review.Observe(string(kv.Key), kv.Value, kv.Lease != 0)
			return false
		})
		if err != nil {
			return err
		}

		for key, verdict := range review.Verdicts() {
			byKey[key].apply(verdict, r.IgnoreKubernetes)
		}
	}

	putsEncrypted := func(o kubernetes.Object) bool {
		return o.IsEncrypted && byKey[o.Key].isWatched && byKey[o.Key].Action != skip
	}
	if slices.ContainsFunc(objects, putsEncrypted) {
		r.Log.Warn("etcd shows only the name of an encryption key, and not whether it was replaced under that name: " +
			"afterwards, list the restored kinds with kubectl, and undo this restore if that fails")
	}
	return nil
}

func (c *Change) apply(verdict kubernetes.Verdict, insists bool) {
	c.Note = cmp.Or(verdict.Note, c.Note)
	if verdict.Reason != "" && !insists {
		c.Action = skip
		c.Reason = verdict.Reason
		c.Current, c.Restored = nil, nil
	}
}

// remedies has what helps with each kind of harmful change.
var remedies = map[string]string{
	kubernetes.Unreadable: "one value that kube-apiserver cannot read breaks every list of its kind, " +
		"so add --ignore-kubernetes only if each kube-apiserver still has that encryption provider or version",
	kubernetes.Undefined: "restore or install the definition first, or add --ignore-kubernetes",
	kubernetes.Occupied: "delete a namespace or a definition with kubectl, which takes its objects along, " +
		"or add --ignore-kubernetes to leave them behind",
}

func (c *Change) isHarmful() bool { return remedies[c.Reason] != "" }

// errHarmful lists the changes that review has skipped. It returns nil if there is none.
func errHarmful(report *Report) error {
	harmful := filter.Keep(report.Changes, (*Change).isHarmful)
	if len(harmful) == 0 {
		return nil
	}

	var lines, hints []string
	for _, c := range harmful {
		lines = append(lines, c.line())
		if !slices.Contains(hints, remedies[c.Reason]) {
			hints = append(hints, remedies[c.Reason])
		}
	}

	err := exit.Refused(fmt.Errorf("the keys above were skipped because they could harm Kubernetes, and %s written",
		format.Count(report.Written, "other key was", "other keys were")))
	err.Details = lines
	return err.WithHintf("%s", strings.Join(hints, "; "))
}

// checkStayed waits for the controllers of Kubernetes, and fails if they have deleted a restored object again.
func (r *Restore) checkStayed(ctx context.Context, changes []*Change, p past) error {
	watched := filter.Keep(writes(changes), func(c *Change) bool { return c.isWatched })
	if len(watched) == 0 {
		return nil
	}

	logrole.Activity.In(r.Log).Infof("waiting %s to see whether Kubernetes keeps the restored objects", settleTime)
	r.Sleep(ctx, settleTime)
	if err := r.markDeletedAgain(ctx, watched); err != nil {
		return exit.NotNow(fmt.Errorf("the keys were written, but it is unknown whether Kubernetes has kept them: %w",
			cmp.Or(context.Cause(ctx), err))).WithHintf("to see what differs now, run the command again with --dry-run")
	}

	lost := filter.Keep(watched, func(c *Change) bool { return c.DeletedAgain })
	if len(lost) == 0 {
		return nil
	}

	err := exit.Refused(fmt.Errorf("%d of the %d restored objects did not stay: Kubernetes has deleted those above again",
		len(lost), len(watched)))
	for _, c := range lost {
		err.Details = append(err.Details, "  "+escape(string(c.key)))
	}

	return err.WithHintf("if an object's owner is gone, restore that too, and if it was already being deleted, pass an "+
		"earlier --at; otherwise restart kube-controller-manager, which remembers deleted owners, and run: `%s`",
		advice.Shell(r.commandToRepeat(p)))
}

func (r *Restore) markDeletedAgain(ctx context.Context, watched []*Change) error {
	dirs := map[string]bool{}
	byKey := map[string]*Change{}
	for _, c := range watched {
		dir, _ := path.Split(string(c.key))
		dirs[dir] = true
		byKey[string(c.key)] = c
	}

	current := keys{}
	_, err := r.Etcd.Each(ctx, 0, spansOf(dirs), func(kv *mvccpb.KeyValue) {
		if byKey[string(kv.Key)] != nil {
			current[string(kv.Key)] = kv
		}
	})
	if err != nil {
		return err
	}

	for key, c := range byKey {
		o, _ := kubernetes.Read(key, c.value)
		c.DeletedAgain = !o.HasStayed(current[key].GetValue(), current[key].GetCreateRevision() > c.writtenAt)
	}
	return nil
}

// commandToRepeat returns a new restore of the same state, because --resume and --undo leave a key alone that another
// client has deleted.
func (r *Restore) commandToRepeat(p past) string {
	args := p.args
	if r.Undo != 0 { // the ID of a restore is the revision that has the replaced values
		args = slices.Concat([]string{fmt.Sprint("--at=", r.Undo)}, p.args[1:])
	}
	if r.OnlyMissing || r.Undo != 0 {
		args = slices.Concat([]string{"--only-missing"}, args)
	}
	return format.Join(slices.Concat(r.Command, args), " ", format.ShellWord)
}
