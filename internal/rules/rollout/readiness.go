package rollout

import (
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// ReadinessPrefix and a member's ID form the key of that member's Statement.
var ReadinessPrefix = records.Readiness.Name

// StatementTTL is how long a Statement is valid. Its host renews it long before it expires.
const StatementTTL = 3 * time.Hour

// Statement says whether the next minor version of etcd could run on a member's data. The hosts of a group (setup
// --group) publish it, because a new host may arrive with that version installed.
type Statement struct {
	Cluster   joiner.ID        `json:"cluster"`
	Member    joiner.ID        `json:"member"`
	Etcd      string           `json:"etcd"` // the release that the member ran
	Readiness joiner.Readiness `json:"readiness"`
	Checked   time.Time        `json:"checked"`
}

// ReadinessKey returns the key of a member's Statement.
func ReadinessKey(member joiner.ID) string { return ReadinessPrefix + member.String() }

// Sign returns the signed form that is stored in etcd.
func (s Statement) Sign(keys signed.Keys) []byte {
	return signed.SignJSON(keys, records.Readiness.Kind, s)
}

// VerifyStatement verifies and decodes a stored Statement. It returns the zero value unless the statement is unexpired,
// and describes this member with the release that it runs now.
//
// As with the cluster size, one valid signature is enough, so that a secret rotation does not block an upgrade. A
// host without a secret verifies no signature, because in such a cluster anyone who can write the key can also remove
// members.
func VerifyStatement(keys signed.Keys, cluster joiner.ID, m joiner.Member, stored []byte, now time.Time) Statement {
	s, err := records.Verify[Statement](keys, records.Readiness, stored)
	if err != nil && !errors.Is(err, signed.ErrNoSecret) {
		return Statement{}
	}
	isAboutMember := s.Cluster == cluster && s.Member == m.ID && s.Etcd == m.Details.Version
	if !isAboutMember || now.Sub(s.Checked).Abs() > StatementTTL {
		return Statement{}
	}
	return s
}

// IsDue reports whether the host should check its data again. The check reads the whole write-ahead log, so it is
// rare. It is more frequent if v2 data was found, because an operator may be removing that data.
func (s Statement) IsDue(now time.Time) bool {
	every := time.Hour
	if s.Readiness == joiner.HasV2Data {
		every = 10 * time.Minute
	}
	return now.Sub(s.Checked).Abs() >= every
}
