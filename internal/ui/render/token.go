package render

import (
	"github.com/sttts/elastic-etcd/joiner"
)

// tokenJSON describes why no new host can join with the discovery token.
type tokenJSON struct {
	Code joiner.TokenProblemKind `json:"code"`
	Text string                  `json:"text"`
	Hint string                  `json:"hint"`
}

func newTokenJSON(s joiner.Status) *tokenJSON {
	if s.Token == nil {
		return nil
	}
	return &tokenJSON{s.Token.Kind, s.Token.Text, s.Token.Hint}
}
