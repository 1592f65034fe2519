package drill

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Result is the output of -o json.
type Result struct {
	snapfile.Snapshot
	Restore Restored `json:"restore"`
	Etcdctl string   `json:"-"` // the path of that program, or empty for the one in PATH
}

// Restored is what a drill has found.
type Restored struct {
	Keys     int64    `json:"keys"`
	Seconds  float64  `json:"seconds"`
	Etcd     string   `json:"etcd"` // the release that served the keys
	Auth     bool     `json:"auth"`
	Alarms   []string `json:"alarms"`
	Endpoint string   `json:"endpoint,omitempty"`
}

// WriteText prints the result for a person.
func (result Result) WriteText(w io.Writer) error {
	var b strings.Builder
	r := result.Restore
	if err := result.Snapshot.WriteText(&b); err != nil {
		return err
	}
	if len(r.Alarms) > 0 {
		fmt.Fprintf(&b, "alarms    %s, when the snapshot was taken\n", strings.Join(r.Alarms, " and "))
	}
	fmt.Fprintf(&b, "restored  %s in %.1fs, served by etcd %s\n", format.Count(uint64(r.Keys), "key", "keys"), r.Seconds, format.Printable(r.Etcd))
	if r.Endpoint != "" {
		b.WriteString("\netcd serves the snapshot until you press Ctrl-C. To list its keys, run this as the same user, in a shell without ETCDCTL_* variables:\n")
		fmt.Fprintf(&b, "  %s --endpoints=%s get --prefix --keys-only ''\n", format.ShellWord(cmp.Or(result.Etcdctl, "etcdctl")), format.ShellWord(r.Endpoint))
	}
	_, err := io.WriteString(w, b.String())
	return err
}
