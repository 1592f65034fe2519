package render

import (
	"encoding/json"
	"io"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// statusJSONDoc is the output of status -o json, which docs/reference/json.md documents. Keys may be added,
// but never renamed. null means unknown.
type statusJSONDoc struct {
	Cluster    joiner.ID         `json:"cluster"`
	Quorum     bool              `json:"quorum"`
	From       string            `json:"from"`
	Version    *string           `json:"version"`
	Leader     *joiner.ID        `json:"leader"`
	Term       *uint64           `json:"term"`
	Voters     int               `json:"voters"`
	Healthy    int               `json:"healthy"`
	Tolerance  int               `json:"tolerance"`
	Self       *joiner.ID        `json:"self"`
	Data       joiner.OwnData    `json:"data"`
	CertEnds   *time.Time        `json:"certificate_ends"`
	Auth       *joiner.AuthState `json:"auth"`
	Upgrade    *upgradeJSON      `json:"upgrade"`
	Lock       *lockJSON         `json:"intent"`
	Begun      *lockJSON         `json:"unfinished"`
	NoLock     string            `json:"no_intent"`
	NoProof    string            `json:"no_proof"`
	Members    []memberJSON      `json:"members"`
	Defects    []defectJSON      `json:"defects"`
	Size       *sizeJSON         `json:"size"`
	StaleHosts *staleHostsJSON   `json:"stale_hosts"`
	Token      *tokenJSON        `json:"token_problem"`
	Rotation   *rotationJSON     `json:"rotation"`
	Order      *orderJSON        `json:"order"`
	Elections  []electionJSON    `json:"patroni_elections"`
	Backup     *backupJSON       `json:"backup"`

	Disagreements []Disagreement `json:"settings_differ"`
	Steps         []advice.Step  `json:"steps"`
	Risks         json.Marshaler `json:"risks,omitempty"`
}

// Disagreement is a setting, or a pair of them, in which the hosts differ.
type Disagreement struct {
	Settings []clusterconf.Name      `json:"settings"`
	Members  []joiner.ID             `json:"members"`
	Text     string                  `json:"text"`
	Hint     string                  `json:"hint"`
	Command  *string                 `json:"command"`
	Remove   []clusterconf.LocalLine `json:"local_lines"`
}

// upgradeJSON is an upgrade or a downgrade that is not complete.
type upgradeJSON struct {
	To        string      `json:"to"`
	Downgrade bool        `json:"downgrade"`
	Done      []joiner.ID `json:"done"`
	Left      []joiner.ID `json:"left"`
}

// defectJSON is a known defect of etcd, with the members that it affects.
type defectJSON struct {
	Name     string             `json:"name"`
	During   []joiner.Operation `json:"during"`
	Members  []joiner.ID        `json:"members"`
	FixedIn  []string           `json:"fixed_in"`
	Effect   string             `json:"effect"`
	Upstream []int              `json:"upstream"`
	Instead  string             `json:"instead"`
}

type lockJSON struct {
	Name     string          `json:"name"`
	PeerURLs []string        `json:"peer_urls"`
	Purpose  joiner.Purpose  `json:"purpose"`
	Replaces *joiner.ID      `json:"replaces"`
	Since    *time.Time      `json:"since"`
	Left     joiner.Duration `json:"left"`
	Unclear  string          `json:"unclear"`
}

type memberJSON struct {
	ID          joiner.ID          `json:"id"`
	Name        string             `json:"name"`
	PeerURLs    []string           `json:"peer_urls"`
	ClientURLs  []string           `json:"client_urls"`
	Role        string             `json:"role"`
	Started     bool               `json:"started"`
	Self        bool               `json:"self"`
	Healthy     bool               `json:"healthy"`
	Reached     *string            `json:"reached"`
	Unclear     string             `json:"unclear"`
	Refused     bool               `json:"refused"`
	Closed      bool               `json:"closed"`
	CannotReach []joiner.ID        `json:"cannot_reach"`
	Following   *bool              `json:"following"`
	Stalled     *joiner.Duration   `json:"stalled"`
	Lag         *uint64            `json:"lag"`
	Unapplied   *uint64            `json:"unapplied"`
	Version     *string            `json:"version"`
	DBSize      *int64             `json:"db_size"`
	DBInUse     *int64             `json:"db_in_use"`
	DBQuota     *int64             `json:"db_quota"`
	Alarms      []string           `json:"alarms"`
	DataDiffers *bool              `json:"data_differs"`
	CertEnds    *time.Time         `json:"certificate_ends"`
	Restart     []string           `json:"restart"`
	Secrets     *memberSecretsJSON `json:"secrets"`
}

// StatusJSON prints a status for scripts.
func StatusJSON(w io.Writer, s joiner.Status, _ time.Time) error {
	return format.WriteJSON(w, statusDocument(s))
}

func statusDocument(s joiner.Status) statusJSONDoc {
	c := s.Cluster
	out := statusJSONDoc{
		Auth:       format.OrNull(s.Auth),
		Cluster:    c.ID,
		Quorum:     s.Quorum,
		From:       c.From,
		Leader:     format.OrNull(c.Leader),
		Term:       format.OrNull(c.Term),
		Voters:     s.Voters,
		Healthy:    s.Healthy,
		Tolerance:  s.Tolerance,
		Self:       format.OrNull(s.Self),
		Data:       s.Data,
		CertEnds:   format.OrNull(s.CertificateEnds.UTC()),
		Upgrade:    newUpgradeJSON(s),
		Lock:       newLockJSON(c.Lock),
		Begun:      newLockJSON(c.ActivePendingJoin()),
		NoLock:     c.NoLock,
		NoProof:    c.ProgressUnknown,
		Defects:    []defectJSON{},
		Size:       newSizeJSON(s),
		StaleHosts: newStaleHostsJSON(s),
		Token:      newTokenJSON(s),
	}
	if c.Version.Known() {
		out.Version = format.OrNull(c.Version.String())
	}

	for _, m := range c.Members {
		member := newMemberJSON(s, m)
		member.Restart = s.Restarts[m.ID]
		out.Members = append(out.Members, member)
	}

	for _, e := range s.Exposures() {
		out.Defects = append(out.Defects, newDefectJSON(e))
	}

	return out
}

// NextSteps returns the advice on a cluster that has a quorum, and no urgent finding.
func NextSteps(s joiner.Status) advice.Advice {
	if s.Healthy < len(s.Cluster.Members) {
		return advice.Of("to see what is wrong, run: `elastic-etcd doctor`")
	}
	if holder, isHeld := s.Cluster.Holder(); isHeld {
		return lockLine(s.Cluster).OnHosts(holder.Name)
	}
	return nil
}

func newUpgradeJSON(s joiner.Status) *upgradeJSON {
	r, found := s.Rollout()
	if !found {
		return nil
	}
	return &upgradeJSON{r.To.String(), r.Back, idsOf(r.Done), idsOf(r.Left)}
}

func idsOf(members []joiner.Member) []joiner.ID {
	ids := make([]joiner.ID, len(members))
	for i, m := range members {
		ids[i] = m.ID
	}
	return ids
}

func newDefectJSON(e joiner.Exposure) defectJSON {
	d := e.Defect
	out := defectJSON{Name: d.Name, During: d.During, FixedIn: format.NotNull(d.Fixed()), Effect: d.Effect, Upstream: d.Upstream, Instead: d.Workaround}
	out.Members = idsOf(e.Members)
	return out
}

func newLockJSON(i *joiner.Lock) *lockJSON {
	if i == nil {
		return nil
	}
	return &lockJSON{i.Name, format.NotNull(i.PeerURLs), i.Purpose, format.OrNull(i.Replaces), format.OrNull(i.Since.UTC()), i.Left, i.Unclear}
}

func newMemberJSON(s joiner.Status, m joiner.Member) memberJSON {
	h, d := m.Health, m.Details
	out := memberJSON{
		ID:          m.ID,
		Name:        m.Name,
		PeerURLs:    format.NotNull(m.PeerURLs),
		ClientURLs:  format.NotNull(m.ClientURLs),
		Role:        role(s.Cluster, m),
		Started:     m.Started(),
		Self:        m.ID == s.Self,
		Healthy:     s.IsHealthy(m),
		Reached:     format.OrNull(h.Reached),
		Unclear:     h.Unclear,
		Refused:     h.Refused,
		Closed:      slices.Contains(idsOf(s.Closed()), m.ID),
		CannotReach: partitionedFrom(s, m),
		Version:     format.OrNull(d.Version),
		DBSize:      format.OrNull(d.DBSize),
		DBInUse:     format.OrNull(d.DBInUse),
		Alarms:      m.Alarms,
		DBQuota:     format.OrNull(d.DBQuota),
		CertEnds:    format.OrNull(d.CertificateEnds.UTC()),
	}
	if lag, known := s.Lag(m); known {
		stalled := max(h.Stalled, h.Recorded)
		out.Following = &h.Following
		out.Stalled = &stalled
		out.Lag = &lag
	}

	if differs(s, m) || slices.Contains(s.Divergence.Agreeing, m.ID) {
		out.DataDiffers = new(differs(s, m))
	}

	if n, known := d.Unapplied(); known {
		out.Unapplied = &n
	}

	if alarmsKnown(s) {
		out.Alarms = format.NotNull(m.Alarms)
	}

	return out
}

// partitionedFrom returns the healthy voters that m cannot reach.
func partitionedFrom(s joiner.Status, m joiner.Member) []joiner.ID {
	ids := []joiner.ID{}
	for _, p := range s.Partitions() {
		switch m.ID {
		case p[0].ID:
			ids = append(ids, p[1].ID)
		case p[1].ID:
			ids = append(ids, p[0].ID)
		}
	}
	return ids
}

// alarmsKnown reports whether the alarms could be read. etcd 2 has no alarms, and a member without a quorum does not
// report them.
func alarmsKnown(s joiner.Status) bool { return s.Quorum && s.Cluster.API != "v2" }
