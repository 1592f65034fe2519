package joiner

import (
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// summary is a rule's second wording of its plan.
type summary struct {
	replaces string // the first wording
	text     string
	followUp advice.Advice
	failure  [2]string // a failed request as the text quotes it, and in plain words
}

// Summary returns Text for a person at a terminal: without IDs and raft indexes, if the rule has such a wording. It keeps
// whatever was added to the rule's text, such as the cause of a timeout. After a success, followUp says what remains to do.
func (p Plan) Summary() (text, followUp string) {
	text = strings.Replace(p.Text, p.summary.replaces, p.summary.text, 1)
	return strings.Replace(text, p.summary.failure[0], p.summary.failure[1], 1), p.summary.followUp.String()
}

// FollowUp is the second result of Summary, with its command.
func (p Plan) FollowUp() advice.Advice { return p.summary.followUp }

func (p *Plan) summarized(text string) *Plan {
	p.summary = summary{replaces: p.Text, text: text}
	return p
}

func (p *Plan) followedBy(followUp advice.Advice) *Plan {
	p.summary.followUp = followUp
	return p
}

// IsBookkeeping reports whether a step only changes a lock or a join record.
func (s Step) IsBookkeeping() bool { return s == StepClaim || s == StepRelease || s == StepForget }

// displayName returns what a summary calls a member.
func (m Member) displayName() string {
	if format.IsMachineID(m.Name) && len(m.PeerURLs) > 0 {
		return m.Name + " at " + format.ShellWord(hostOf(m.PeerURLs[0]))
	}
	return m.plainName()
}

func (m Member) plainName() string {
	if isPlainName(m.Name) {
		return m.Name
	}
	return m.shortName()
}
