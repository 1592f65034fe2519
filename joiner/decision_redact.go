package joiner

import (
	"slices"
	"strings"
)

// Discreet returns the decision with its discovery token redacted, because anyone who knows the whole token can
// register with it.
func (d Decision) Discreet() Decision {
	return d.mapTokens(func(token string) string {
		isListToken := d.Observation.Discovery.Listed() && token == d.Observation.Discovery.Token
		if token == "" || isListToken || IsGeneratedToken(token) || isRedacted(token) {
			return token
		}
		return ShownToken(token)
	})
}

// WithToken restores the token that Discreet redacted. The bootstrap rules need the whole token.
func (d Decision) WithToken(token string) Decision {
	if token == "" {
		return d
	}
	short := ShownToken(token)
	return d.mapTokens(func(shown string) string {
		if shown == short {
			return token
		}
		return shown
	})
}

// LacksToken reports whether a replay could give another result merely because the token is redacted. The whole
// token is needed to verify the registrations of the initial members.
func (d Decision) LacksToken() bool {
	founder := slices.ContainsFunc(d.Observation.Discovery.Entries, func(e Entry) bool {
		p, err := e.Peer()
		return err == nil && sameURLs(p.URLs, d.Policy.PeerURLs)
	})
	mayBootstrap := founder || len(d.Observation.Clusters) == 0
	return isRedacted(d.Observation.Discovery.Token) && mayBootstrap
}

func isRedacted(token string) bool { return strings.HasSuffix(token, "...") }

// mapTokens replaces each token in a copy of the decision.
func (d Decision) mapTokens(change func(string) string) Decision {
	o := &d.Observation
	o.Discovery.Token = change(o.Discovery.Token)
	if o.Disk.Record != nil {
		r := *o.Disk.Record
		r.Token, o.Disk.Record = change(r.Token), &r
	}
	if d.Plan.Config != nil {
		c := *d.Plan.Config
		c.InitialClusterToken, d.Plan.Config = change(c.InitialClusterToken), &c
	}
	return d
}
