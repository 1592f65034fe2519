package rollout

import (
	"encoding/json"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// ReadinessPrefix begins the key of each Statement. The ID of the member follows.
const ReadinessPrefix = "_elastic-etcd/readiness/"

// KindReadiness is the kind of a sealed Statement.
const KindReadiness Kind = "readiness"

// StatementLife is how long a Statement is valid. Its host renews it much earlier.
const StatementLife = 3 * time.Hour

// Statement is what the host of a member of a group has found in its data about the next minor version.
type Statement struct {
	Cluster   joiner.ID        `json:"cluster"`
	Member    joiner.ID        `json:"member"`
	Etcd      string           `json:"etcd"` // the release that the member ran
	Readiness joiner.Readiness `json:"readiness"`
	Checked   time.Time        `json:"checked"`
}

// ReadinessKey returns the key of a member's Statement.
func ReadinessKey(member joiner.ID) string { return ReadinessPrefix + member.String() }

// Seal returns the stored form of the statement.
func (s Statement) Seal(keys Keys) []byte {
	payload, _ := json.Marshal(s) // cannot fail: it has only strings, numbers and a time of the clock
	return Seal(keys, KindReadiness, payload)
}

// OpenStatement returns the statement in a value if it is current, and about this member as it runs now.
// Otherwise it returns the zero value.
//
// As for a size, the signature of one key is enough, so that a rotation does not stop an upgrade. A host
// without a secret verifies none: there, whoever may write the key may also remove members.
func OpenStatement(keys Keys, cluster joiner.ID, m joiner.Member, sealed []byte, now time.Time) Statement {
	signed := len(keys) == 0
	for id, key := range keys {
		_, err := Open(Keys{id: key}, KindReadiness, sealed)
		signed = signed || err == nil
	}
	var s Statement
	e, err := parseEnvelope(sealed)
	if !signed || err != nil || json.Unmarshal([]byte(e.Payload), &s) != nil {
		return Statement{}
	}
	isAboutMember := s.Cluster == cluster && s.Member == m.ID && s.Etcd == m.Details.Version
	if !isAboutMember || now.Sub(s.Checked).Abs() > StatementLife {
		return Statement{}
	}
	return s
}

// IsDue reports whether the host reads its data again. That takes the whole write-ahead log, so it is
// rare. It is sooner for data of the API v2, which an operator may be removing.
func (s Statement) IsDue(now time.Time) bool {
	every := time.Hour
	if s.Readiness == joiner.HasV2Data {
		every = 10 * time.Minute
	}
	return now.Sub(s.Checked).Abs() >= every
}
