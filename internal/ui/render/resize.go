package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Resize is the report of the resize command, which docs/reference/json.md documents. A size of nil means that each host uses
// the size from its own configuration.
type Resize struct {
	Cluster  joiner.ID     `json:"cluster"`
	DryRun   bool          `json:"dry_run"`
	Size     *int          `json:"size"`
	Before   *int          `json:"before"`
	Hosts    []resizedHost `json:"hosts"`
	Setup    *string       `json:"setup"`
	Remove   []removal     `json:"remove"`
	Warnings []string      `json:"warnings"`

	hasHook bool
}

type resizedHost struct {
	ID             joiner.ID `json:"id"`
	Name           string    `json:"name"`
	SupportsResize bool      `json:"follows"` // it has published host info, so its release supports resize
	FileSize       *int      `json:"file_size"`
}

// removal is a command that removes a member.
type removal struct {
	ID      joiner.ID `json:"id"`
	Name    string    `json:"name"`
	OnHost  bool      `json:"on_its_host"`
	Command string    `json:"command"`
}

// NewResize describes the effect of a new size on a cluster with the given status. A size of zero deletes the
// cluster-wide size. The last argument describes this host.
func NewResize(s joiner.Status, infos map[joiner.ID]hostinfo.Info, size int, p joiner.Policy) Resize {
	c := s.Cluster
	r := Resize{Cluster: c.ID, Size: format.OrNull(size), Before: format.OrNull(c.Size), Remove: []removal{}}
	r.hasHook = p.HasHook
	for _, m := range rollout.ByName(c.Members) {
		info, published := infos[m.ID]
		r.Hosts = append(r.Hosts, resizedHost{m.ID, m.Name, published, format.OrNull(max(info.Size, 0))})
	}

	r.Warnings = format.NotNull(r.warnings(size))
	switch {
	case size <= len(c.Members):
	case p.Unit != "" && c.IsAloneAtLocalhost():
		r.Warnings = append(r.Warnings, "no other host can join yet, because the only member is listed at localhost. "+advice.Join(" - ", LeaveLocalhost()...).String())
	default:
		r.Setup = new(setupWithSecret + newHostFlags(c, size))
	}

	if size > 0 && size < len(c.Members) {
		r.Remove = removals(s, len(c.Members)-size)
	}

	return r
}

// ForSigningSecret adapts the command for a new host to a cluster whose secret only signs. Such a secret gives no access
// to etcd, so the new host needs the same TLS files and login as this one.
func (r *Resize) ForSigningSecret(s joiner.Status, size int, files etcdapi.TLSFiles, login etcdapi.Credentials) {
	if r.Setup == nil {
		return
	}

	line := "elastic-etcd setup --signing-secret-file etcd.secret " + newHostFlags(s.Cluster, size)
	if login.User != "" {
		login.File = cmp.Or(login.File, "FILE") // the password itself is never printed
	}

	for _, flag := range []struct{ name, value string }{
		{"cacert", files.CA}, {"cert", files.Cert}, {"key", files.Key}, {"user", login.User}, {"password-file", login.File},
	} {
		if flag.value != "" {
			line += " --" + flag.name + " " + format.ShellWord(flag.value)
		}
	}

	r.Setup = &line
}

// ForFixedList adds what hosts whose list may bootstrap need in order to grow.
func (r *Resize) ForFixedList() {
	if r.Setup != nil {
		r.Warnings = append(r.Warnings, "this host may bootstrap from its list, so first add the new addresses to --hosts on all hosts. "+
			"A new host that gets the same hook or file as the others then needs no setup")
	}
}

// LeaveLocalhost returns the steps that give an adopted member on localhost an address for other hosts.
func LeaveLocalhost() []advice.Advice {
	return []advice.Advice{
		advice.Of("If etcd's initial-advertise-peer-urls, listen-peer-urls, " +
			"advertise-client-urls or listen-client-urls lack this host's address, enter it, and run: " +
			"`elastic-etcd restart --yes`"),
		advice.Of("To update the member list, run: `elastic-etcd adopt --yes`"),
	}
}

// largestAdvised is the largest cluster that etcd recommends.
const largestAdvised = 7

func (r Resize) warnings(size int) (all []string) {
	switch {
	case size == 1:
		all = append(all, "a cluster of 1 member survives no failure")
	case size > 0 && size%2 == 0:
		all = append(all, fmt.Sprintf("a cluster of %d members survives no more failures than one of %d: use %[2]d or %d", size, size-1, size+1))
	case size > largestAdvised:
		all = append(all, fmt.Sprintf("each member makes writes slower: etcd recommends at most %d", largestAdvised))
	}

	tooSmall := func(h resizedHost) bool { return h.FileSize != nil && *h.FileSize < len(r.Hosts) }
	if size == 0 && slices.ContainsFunc(r.Hosts, tooSmall) {
		all = append(all, fmt.Sprintf("a host whose configured size is less than %d cannot rejoin once its member "+
			"was removed: run elastic-etcd setup there, with all members in --hosts", len(r.Hosts)))
	}

	return all
}

// removals suggests the members whose removal costs least: first those that are down, then learners, then followers.
// This host and the leader come last.
func removals(s joiner.Status, count int) (all []removal) {
	costOfRemoval := func(m joiner.Member) int {
		return slices.Index([]bool{!s.IsHealthy(m), m.Learner, m.ID != s.Self && m.ID != s.Cluster.Leader, m.ID != s.Cluster.Leader, true}, true)
	}

	members := rollout.ByName(s.Cluster.Members)
	slices.Reverse(members)
	slices.SortStableFunc(members, func(a, b joiner.Member) int { return cmp.Compare(costOfRemoval(a), costOfRemoval(b)) })
	for _, m := range members[:count] {
		if s.IsHealthy(m) {
			all = append(all, removal{m.ID, m.Name, true, "elastic-etcd leave"})
		} else {
			all = append(all, removal{m.ID, m.Name, false, "elastic-etcd evict " + m.ID.String()})
		}
	}

	return all
}

// Draw lists the hosts as a detail, unless one of them may not use the cluster-wide size.
func (r Resize) Draw(p *screen.Page) {
	p.Styled(screen.Bold, "The cluster "+r.sizeText()+".")
	p.Details(func() { p.Text("Its ID is " + r.Cluster.String() + ".") })

	hosts := screen.Table{Columns: make([]screen.Column, 2)}
	for _, h := range r.Hosts {
		hosts.Rows = append(hosts.Rows, []screen.Cell{{Text: cmp.Or(h.Name, h.ID.String())}, {Text: r.effectOn(h)}})
	}

	if r.Size == nil || slices.ContainsFunc(r.Hosts, func(h resizedHost) bool { return !h.SupportsResize }) {
		p.Table(hosts)
	} else {
		p.Text("That overrides the size in each host's configuration.")
		p.Details(func() { p.Table(hosts) })
	}

	p.Gap()
	if r.Setup != nil {
		p.Text(r.roomText())
		p.Command(*r.Setup)
	}

	if len(r.Remove) > 0 {
		p.Text(r.surplusText())
		p.Steps(r.removalSteps()...)
	}
}

func (r Resize) removalSteps() (steps []screen.Step) {
	for _, m := range r.Remove {
		name := format.ShellWord(cmp.Or(m.Name, m.ID.String()))
		where := "On " + name + ":"
		if !m.OnHost {
			where = "Here, because " + name + " is down:"
		}
		steps = append(steps, screen.Step{Text: where, Command: m.Command})
	}
	return steps
}

func (r Resize) roomText() string {
	room := fmt.Sprintf("There is room for %s. A host that is already waiting joins by itself.",
		format.Count(*r.Size-len(r.Hosts), "more member", "more members"))
	if r.hasHook {
		return room + " So does a new host with the same hook as this one. On a new host without a hook, run:"
	}
	return room + " On a new host, run:"
}

func (r Resize) surplusText() string {
	return fmt.Sprintf("No member was removed. Remove %d of your choice, one at a time, for example:", len(r.Remove))
}

func (r Resize) sizeText() string {
	has, size := "has", "no cluster-wide size"
	if r.DryRun {
		has = "would have"
	}
	if r.Size != nil {
		size = fmt.Sprintf("the size %d", *r.Size)
	}
	unchanged := r.Before != nil && r.Size != nil && *r.Size == *r.Before
	if r.Before != nil && !unchanged {
		size += fmt.Sprintf(" (before: %d)", *r.Before)
	}
	return fmt.Sprintf("%s %s, with %s", has, size, format.Count(len(r.Hosts), "member", "members"))
}

func (r Resize) effectOn(h resizedHost) string {
	switch {
	case r.Size == nil && h.FileSize != nil:
		return fmt.Sprintf("uses the size in its own configuration, which is %d", *h.FileSize)
	case r.Size == nil:
		return "uses the size in its own configuration"
	case !h.SupportsResize:
		return "may still use its own configuration: " + rollout.NoHostInfo
	case h.FileSize != nil && *h.FileSize != *r.Size:
		return fmt.Sprintf("uses this size, which overrides the %d in its own configuration", *h.FileSize)
	}
	return "uses this size"
}

// sizeJSON is the size that resize has set.
type sizeJSON struct {
	Members *int        `json:"members"`
	Ignored *string     `json:"ignored"`
	Differ  []joiner.ID `json:"files_differ"`
}

func newSizeJSON(s joiner.Status) *sizeJSON {
	c := s.Cluster
	if c.Resized == (joiner.Resized{}) {
		return nil
	}
	out := &sizeJSON{Members: format.OrNull(c.Size), Ignored: format.OrNull(c.SizeIgnored), Differ: []joiner.ID{}}
	for _, m := range membersWithOtherSize(s) {
		out.Differ = append(out.Differ, m.ID)
	}
	return out
}

// sizeLine describes the size that resize has set, or returns "" if there is none.
func sizeLine(s joiner.Status) string {
	c := s.Cluster
	if c.SizeIgnored != "" {
		return "warning: " + c.SizeWarning()
	}

	if c.Size == 0 {
		return ""
	}

	text := fmt.Sprintf("the size is %d, set by elastic-etcd resize", c.Size)
	if room := c.Size - len(c.Members); room > 0 {
		text += fmt.Sprintf(", so %d more may join", room)
	} else if room < 0 {
		text += fmt.Sprintf(", so %d should leave", -room)
	}

	var files []string
	for _, m := range membersWithOtherSize(s) {
		files = append(files, fmt.Sprintf("%q (%d)", m.Name, s.FileSizes[m.ID]))
	}

	if len(files) > 0 {
		text += "; it overrides the size configured on " + strings.Join(files, ", ")
	}

	return text
}

// membersWithOtherSize returns the members whose hosts are configured with a different size than the cluster-wide one.
func membersWithOtherSize(s joiner.Status) []joiner.Member {
	return slices.DeleteFunc(rollout.ByName(s.Cluster.Members), func(m joiner.Member) bool {
		return s.FileSizes[m.ID] <= 0 || s.FileSizes[m.ID] == s.Cluster.Size
	})
}
