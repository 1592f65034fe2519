package render

import (
	"cmp"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// StatusExtras is what status shows besides joiner.Status. Members, Progress and Advice describe the secrets of the
// cluster, and are zero on a host without a secret.
type StatusExtras struct {
	Members  rotation.Members
	Progress *rotation.Progress // nil if there is nothing to do
	Advice   advice.Lines
	Rollout  *rollout.Progress // the rolling operation, or nil; it is here because verifying it needs the secret
	// Elections are the held elections of Patroni, which are part of the same JSON document.
	Elections []patroni.Election
	Backup    snapcatalog.Backup
	// Disagreements is nil if the hosts' settings are unknown.
	Disagreements []Disagreement
	// Next is the most pressing advice, for JSON.
	Next advice.Advice
	// Risks are all findings, for JSON.
	Risks json.Marshaler
}

// secretCells says what a member trusts, what it signs with, and where it serves plain HTTP.
func secretCells(m rotation.Member) []string {
	if !m.Answers {
		return []string{"unknown", "unknown", "unknown"}
	}
	return []string{casText(m.Trusts), casText(m.Signs), cmp.Or(strings.Join(plainPorts(m), ", "), "no")}
}

func casText(cas []string) string {
	return cmp.Or(strings.ReplaceAll(strings.Join(cas, ", "), rotation.OwnCA, "own CA"), "none")
}

func plainPorts(m rotation.Member) []string {
	ports := []string{}
	if m.PlainPeers {
		ports = append(ports, "peers")
	}
	if m.PlainClients {
		ports = append(ports, "clients")
	}
	return ports
}

type rotationJSON struct {
	Procedure rotation.Procedure `json:"procedure"`
	Next      rotation.Step      `json:"next"`
	New       string             `json:"new"`
	Old       *string            `json:"old"`
	Left      []joiner.ID        `json:"left"`
	Text      string             `json:"text"`
	Commands  []string           `json:"commands"`
}

type memberSecretsJSON struct {
	Trusts  []string `json:"trusts"`
	Accepts []string `json:"accepts"`
	Signs   []string `json:"signs"`
	HTTP    []string `json:"http"`
}

// StatusJSON prints the same document as the function StatusJSON, with the keys about secrets filled in.
func (s StatusExtras) StatusJSON(w io.Writer, status joiner.Status, now time.Time) error {
	doc := statusDocument(status)
	doc.Backup = newBackupJSON(s.Backup, now)
	doc.Disagreements = s.Disagreements
	doc.Steps, doc.Risks = s.Next.Steps(), s.Risks
	doc.Elections = newElectionsJSON(s.Elections)
	doc.Order = newOrderJSON(s.Rollout, status)
	for i := range doc.Members {
		if at := slices.IndexFunc(s.Members, func(m rotation.Member) bool { return m.ID == doc.Members[i].ID && m.Answers }); at >= 0 {
			m := s.Members[at]
			doc.Members[i].Secrets = &memberSecretsJSON{format.NotNull(m.Trusts), format.NotNull(m.Accepts), format.NotNull(m.Signs), plainPorts(m)}
		}
	}

	if p := s.Progress; p != nil {
		text, commands := s.Advice.Split()
		doc.Rotation = &rotationJSON{p.Procedure, p.Next, p.New, format.OrNull(p.Old),
			[]joiner.ID{}, text, format.NotNull(commands)}
		for _, m := range p.Remaining {
			doc.Rotation.Left = append(doc.Rotation.Left, m.ID)
		}
	}

	return format.WriteJSON(w, doc)
}
