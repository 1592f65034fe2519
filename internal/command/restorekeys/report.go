package restorekeys

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Report is the output of -o json.
type Report struct {
	Cluster      joiner.ID    `json:"cluster"`
	File         *string      `json:"file"` // nil if etcd itself still had the revision
	Revision     int64        `json:"revision"`
	State        format.State `json:"state"`
	Changes      []*Change    `json:"changes"`
	Transactions int          `json:"transactions"`
	DryRun       bool         `json:"dry_run"`
	Written      int          `json:"written"`
	Undo         string       `json:"undo,omitempty"`
	Continue     string       `json:"continue,omitempty"`
}

var explanations = map[string]string{
	keyhistory.Reserved:     "belongs to elastic-etcd",
	keyhistory.OfPatroni:    "state of Patroni",
	keyhistory.OfKubernetes: "Kubernetes coordinates its servers with it",
	keyhistory.Leased:       "has or had a lease",
	kubernetes.Recreated:    "its controller creates it again",
	kubernetes.Allocated:    "another Service has its address or node port by now",
	kubernetes.Terminating:  "it was already being deleted then",
	kubernetes.Orphaned:     "its namespace or its owner is gone",
	kubernetes.Unreadable:   "kube-apiserver may be unable to read it",
	kubernetes.Undefined:    "a custom resource without its definition",
	kubernetes.Occupied:     "its objects would be left behind",
	exists:                  "is not missing",
	newer:                   "did not exist then; --delete deletes it",
	changed:                 "another client has written it in the meantime",
	tooLarge:                "too large for a transaction under etcd's --max-request-bytes",
}

// escape quotes a key that has binary data, or that could be mistaken for another.
func escape(key string) string {
	if quoted := strconv.Quote(key); quoted != `"`+key+`"` || strings.Contains(key, " ") {
		return quoted
	}
	return key
}

// line describes a change in the details of an error.
func (c *Change) line() string {
	line := fmt.Sprintf("  %-6s  %s", c.Action, escape(string(c.key)))
	note := cmp.Or(explanations[c.Reason], c.Note)
	if c.isHarmful() {
		note += ": " + c.Note
	}
	if note != "" {
		line += "  (" + format.Printable(note) + ")"
	}
	return line
}

// Value is a value of a key, for --show-values.
type Value struct {
	Text   *string `json:"value,omitempty"`
	Binary []byte  `json:"value_base64,omitempty"` // instead of Text, if the value is not UTF-8
	raw    []byte
}

func valueIf(exists bool, raw []byte) *Value {
	if !exists {
		return nil
	}
	text, binary := format.TextOrBinary(raw)
	return &Value{Text: text, Binary: binary, raw: raw}
}

// valueLines quotes the values that are not nil. Of a long one, it shows the part in which the two begin to differ.
func valueLines(current, restored *Value) string {
	same := 0
	if current != nil && restored != nil {
		for same < min(len(current.raw), len(restored.raw)) && current.raw[same] == restored.raw[same] {
			same++
		}
	}
	return current.line("-", same) + restored.line("+", same)
}

func (v *Value) line(sign string, difference int) string {
	const maxShown, lead = 200, 40
	switch {
	case v == nil:
		return ""
	case len(v.raw) <= maxShown:
		return fmt.Sprintf("%11s %q\n", sign, v.raw)
	}
	from := max(difference-lead, 0)
	to := min(from+maxShown, len(v.raw))
	return fmt.Sprintf("%11s %q  (bytes %d to %d of %d; -o json has all)\n", sign, v.raw[from:to], from+1, to, len(v.raw))
}

// maxLines is how many keys of each kind are listed before the question.
const maxLines = 20

// listed returns the changes that a plan shows, and a sentence about the others.
func (r Report) listed() (changes []*Change, omission string) {
	kinds := map[string]int{}
	for _, c := range r.Changes {
		kinds[c.Action+c.Reason]++
		if isListed := r.DryRun || c.Note != "" || kinds[c.Action+c.Reason] <= maxLines; isListed {
			changes = append(changes, c)
		}
	}

	if omitted := len(r.Changes) - len(changes); omitted > 0 {
		omission = fmt.Sprintf("and %d more, which --dry-run lists", omitted)
	}
	return changes, omission
}

func (r Report) countByAction() map[string]int {
	actions := map[string]int{}
	for _, c := range r.Changes {
		actions[c.Action]++
	}
	return actions
}

func (r Report) source() string {
	if r.File == nil {
		return "etcd's own history"
	}
	return format.Printable(*r.File)
}

func (r Report) notAtomic() string {
	return fmt.Sprintf("This takes %d transactions, so clients will see a mix of old and new keys until the last one.", r.Transactions)
}

func (r Report) success() string {
	return fmt.Sprintf("Restored %s to %s.", format.Count(r.Written, "key", "keys"), r.State.Describe(time.Now()))
}
