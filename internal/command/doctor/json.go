package doctor

import (
	"io"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// docs/reference/json.md describes these keys, so they must not change.
type (
	reportJSON struct {
		Since     time.Time          `json:"since"`
		Until     time.Time          `json:"until"`
		Cluster   joiner.ID          `json:"cluster"`
		Quorum    bool               `json:"quorum"`
		IsPartial bool               `json:"partial,omitempty"`
		History   historyJSON        `json:"memory"`
		Outages   []outageJSON       `json:"outages"`
		Failovers []failoverJSON     `json:"failovers"`
		Incidents []entryJSON        `json:"incidents"`
		Planned   []entryJSON        `json:"upkeep"`
		Commands  []commandJSON      `json:"commands"`
		Risks     []risk.FindingJSON `json:"risks"`
		Journal   []loggedJSON       `json:"journal,omitempty"`
	}
	commandJSON struct {
		Time    time.Time `json:"time"`
		Host    string    `json:"host"`
		User    string    `json:"user"`
		Command string    `json:"command"`
		Changes []string  `json:"changes"`
	}
	loggedJSON struct {
		Topic   incident.Topic `json:"topic"`
		Text    string         `json:"text"`
		Count   int            `json:"count"`
		Last    time.Time      `json:"last"`
		Longest float64        `json:"longest_seconds"`
	}
	historyJSON struct {
		Since     *time.Time `json:"since"`
		Last      *time.Time `json:"last"`
		Recording bool       `json:"recording"`
		Shared    bool       `json:"shared"`
		Gaps      []string   `json:"gaps"`
		Remedy    string     `json:"remedy"`
	}
	outageJSON struct {
		From     time.Time `json:"from"`
		To       time.Time `json:"to"`
		Exact    bool      `json:"exact"`
		Seconds  *float64  `json:"seconds"`
		Min      float64   `json:"min_seconds"`
		Max      float64   `json:"max_seconds"`
		Ongoing  bool      `json:"ongoing"`
		Causes   []string  `json:"causes"`
		Members  []string  `json:"members"`
		Summary  string    `json:"summary"`
		Remedies []string  `json:"remedies"`
		Patroni  []string  `json:"patroni"`
	}
	failoverJSON struct {
		Time      time.Time `json:"time"`
		Cluster   string    `json:"cluster"`
		Node      string    `json:"node"`
		Explained bool      `json:"explained"`
	}
	entryJSON struct {
		Time     time.Time      `json:"time"`
		Exact    bool           `json:"exact"`
		From     time.Time      `json:"from"`
		To       time.Time      `json:"to"`
		Member   *string        `json:"member"`
		MemberID *joiner.ID     `json:"member_id"`
		Peers    []string       `json:"peers"`
		Cause    incident.Cause `json:"cause"`
		Lasted   *float64       `json:"lasted_seconds"`
		Ongoing  bool           `json:"ongoing"`
		Election bool           `json:"election"`
		Outage   bool           `json:"outage"`
		Summary  string         `json:"summary"`
		Evidence []string       `json:"evidence"`
		Remedy   string         `json:"remedy"`
		Patroni  []string       `json:"patroni"`
	}
)

// WriteJSON prints a report as JSON. Unlike the other formats, it includes every event.
func (r Report) WriteJSON(w io.Writer) error {
	m := r.History
	out := reportJSON{
		Since:     utcSecond(r.Since),
		Until:     utcSecond(r.Until),
		Cluster:   r.Cluster,
		Quorum:    r.Quorum,
		IsPartial: r.IsPartial,
		History:   historyJSON{format.OrNull(utcSecond(m.Since)), format.OrNull(utcSecond(m.Last)), m.Recording, m.Shared, format.NotNull(m.Gaps), m.Remedy.String()},
		Incidents: entriesJSON(r.Incidents),
		Planned:   entriesJSON(r.Planned),
		Outages:   []outageJSON{},
		Failovers: []failoverJSON{},
		Commands:  []commandJSON{},
		Risks:     r.Risks.JSON(),
	}
	for _, o := range r.Outages {
		out.Outages = append(out.Outages, o.json())
	}

	for _, e := range r.Commands {
		out.Commands = append(out.Commands, commandJSON{utcSecond(e.Time), e.Host, e.User, e.Command, format.NotNull(e.Changes)})
	}

	for _, l := range r.Logged {
		out.Journal = append(out.Journal, loggedJSON{l.Topic, l.Text, l.Count, utcSecond(l.Last), l.Longest.Seconds()})
	}

	for _, f := range r.Failovers {
		out.Failovers = append(out.Failovers, failoverJSON{utcSecond(f.Time), f.Cluster, f.Node, f.IsExplained()})
	}

	return format.WriteJSON(w, out)
}

func (o Outage) json() outageJSON {
	out := outageJSON{
		From:     utcSecond(o.From),
		To:       utcSecond(o.To),
		Exact:    o.Exact(),
		Min:      seconds(o.AtLeast),
		Max:      seconds(o.AtMost),
		Ongoing:  o.Ongoing,
		Summary:  o.Summary,
		Remedies: format.NotNull(advice.Strings(o.Remedies)),
		Patroni:  format.NotNull(o.Patroni),
	}
	if length, known := o.Length(); known {
		out.Seconds = format.OrNull(seconds(length))
	}

	for _, i := range o.Causes {
		out.Causes = append(out.Causes, string(i.Cause))
		if i.Member.ID != 0 {
			out.Members = append(out.Members, i.Member.String())
		}
	}

	out.Causes, out.Members = distinct(out.Causes), distinct(out.Members)
	return out
}

func distinct(list []string) []string {
	return format.NotNull(slices.Compact(slices.Sorted(slices.Values(list))))
}

func seconds(d time.Duration) float64 { return d.Round(100 * time.Millisecond).Seconds() }

func entriesJSON(entries []Entry) []entryJSON {
	list := []entryJSON{}
	for _, e := range entries {
		out := entryJSON{
			Time:     utcSecond(e.Time),
			Exact:    e.Exact,
			From:     utcSecond(e.Window.From),
			To:       utcSecond(e.Window.To),
			MemberID: format.OrNull(e.Member.ID),
			Peers:    names(e.Peers),
			Cause:    e.Cause,
			Lasted:   format.OrNull(seconds(e.Lasted)),
			Ongoing:  e.Ongoing,
			Election: e.Election,
			Outage:   e.InOutage,
			Summary:  e.Summary,
			Evidence: format.NotNull(e.Evidence),
			Remedy:   e.Remedy.String(),
			Patroni:  format.NotNull(e.Patroni),
		}
		if e.Member.ID != 0 {
			out.Member = format.OrNull(e.Member.String())
		}
		list = append(list, out)
	}

	return list
}

func utcSecond(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }

func names(members []incident.Member) []string {
	list := []string{}
	for _, m := range members {
		list = append(list, m.String())
	}
	return list
}
