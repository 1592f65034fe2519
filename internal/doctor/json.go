package doctor

import (
	"io"
	"time"

	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/incident"
	"github.com/sttts/elastic-etcd/internal/risk"
	"github.com/sttts/elastic-etcd/joiner"
)

// The keys are promised: see docs/json.md.
type (
	reportJSON struct {
		Since     time.Time   `json:"since"`
		Cluster   joiner.ID   `json:"cluster"`
		Quorum    bool        `json:"quorum"`
		Memory    memoryJSON  `json:"memory"`
		Incidents []entryJSON `json:"incidents"`
		Upkeep    []entryJSON `json:"upkeep"`
		Risks     []riskJSON  `json:"risks"`
	}
	memoryJSON struct {
		Since     *time.Time `json:"since"`
		Last      *time.Time `json:"last"`
		Recording bool       `json:"recording"`
		Shared    bool       `json:"shared"`
		Gaps      []string   `json:"gaps"`
		Remedy    string     `json:"remedy"`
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
		Summary  string         `json:"summary"`
		Evidence []string       `json:"evidence"`
		Remedy   string         `json:"remedy"`
		Patroni  []string       `json:"patroni"`
	}
	riskJSON struct {
		Code    risk.Code    `json:"code"`
		Urgency risk.Urgency `json:"urgency"`
		Members []string     `json:"members"`
		Text    string       `json:"text"`
		Remedy  string       `json:"remedy"`
	}
)

// WriteJSON prints a report for programs.
func WriteJSON(w io.Writer, r Report) error {
	m := r.Memory
	out := reportJSON{
		Since: second(r.Since), Cluster: r.Cluster, Quorum: r.Quorum,
		Memory:    memoryJSON{format.OrNull(second(m.Since)), format.OrNull(second(m.Last)), m.Recording, m.Shared, format.NotNull(m.Gaps), m.Remedy},
		Incidents: entriesJSON(r.Incidents), Upkeep: entriesJSON(r.Upkeep), Risks: []riskJSON{},
	}
	for _, found := range r.Risks {
		out.Risks = append(out.Risks, riskJSON{found.Code, found.Urgency, names(found.Members), found.Text, found.Remedy})
	}
	return format.WriteJSON(w, out)
}

func entriesJSON(entries []Entry) []entryJSON {
	list := []entryJSON{}
	for _, e := range entries {
		out := entryJSON{
			Time: second(e.Time), Exact: e.Exact, From: second(e.Window.From), To: second(e.Window.To),
			MemberID: format.OrNull(e.Member.ID), Peers: names(e.Peers), Cause: e.Cause,
			Lasted: format.OrNull(e.Lasted.Round(100 * time.Millisecond).Seconds()), Ongoing: e.Ongoing, Election: e.Election,
			Summary: e.Summary, Evidence: format.NotNull(e.Evidence), Remedy: e.Remedy, Patroni: format.NotNull(e.Patroni),
		}
		if e.Member.ID != 0 {
			out.Member = format.OrNull(e.Member.String())
		}
		list = append(list, out)
	}
	return list
}

func second(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }

func names(members []incident.Member) []string {
	list := []string{}
	for _, m := range members {
		list = append(list, m.String())
	}
	return list
}
