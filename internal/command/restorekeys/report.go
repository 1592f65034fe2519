package restorekeys

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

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

func (c *Change) line() string {
	line := fmt.Sprintf("  %-6s  %s", c.Action, escape(string(c.key)))
	if note := cmp.Or(explanations[c.Reason], c.Note); note != "" {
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

func (r Report) planText() string {
	source := "etcd's own history"
	if r.File != nil {
		source = format.Printable(*r.File)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Keys of cluster %s that differ from revision %d in %s\n(from %s):\n", r.Cluster, r.Revision, source, r.State.When(time.Now()))
	actions, kinds, omitted := map[string]int{}, map[string]int{}, 0
	for _, c := range r.Changes {
		actions[c.Action]++
		kinds[c.Action+c.Reason]++
		if isListed := r.DryRun || c.Note != "" || kinds[c.Action+c.Reason] <= maxLines; isListed {
			b.WriteString(c.line() + "\n" + valueLines(c.Current, c.Restored))
		} else {
			omitted++
		}
	}
	if omitted > 0 {
		fmt.Fprintf(&b, "  and %d more, which --dry-run lists\n", omitted)
	}
	fmt.Fprintf(&b, "%d to create, %d to update, %d to delete, %d skipped.\n", actions[create], actions[update], actions[remove], actions[skip])
	if r.Transactions > 1 {
		fmt.Fprintf(&b, "This takes %d transactions, so clients will see a mix of old and new keys until the last one.\n", r.Transactions)
	}
	return b.String()
}

// Text returns the result or, if no write was attempted, the plan.
func (r Report) Text() string {
	if r.Undo == "" {
		return r.planText() + "Nothing was changed.\n"
	}
	return fmt.Sprintf("Restored %s to %s.\n", format.Count(r.Written, "key", "keys"), r.State.Describe(time.Now()))
}
