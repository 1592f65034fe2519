package joiner

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// A hint often tells the operator to pass a flag. On a host that has a configuration file, the
// operator sets a variable in that file instead, so the caller adds the names of these variables
// to the hint. For that it needs the flags as data. A rule therefore never spells a flag of
// elastic-etcd in a hint, but passes one of the constants below to advice.Of:
//
//	refuse(NameInUse, text, advice.Of("give every host a name of its own (%s)", flagName))

// The flags that hints name.
const (
	flagCACert            advice.Flag = "cacert"
	flagCert              advice.Flag = "cert"
	flagClientPort        advice.Flag = "client-port"
	flagClusterSize       advice.Flag = "cluster-size"
	flagClusterState      advice.Flag = "initial-cluster-state"
	flagDataCheck         advice.Flag = "data-check"
	flagDataDir           advice.Flag = "data-dir"
	flagDeadAfter         advice.Flag = "dead-after"
	flagDefragDespite     advice.Flag = "defrag-despite"
	flagDiscovery         advice.Flag = "discovery"
	flagEndpoints         advice.Flag = "endpoints"
	flagEtcdBinary        advice.Flag = "etcd-binary"
	flagEtcdVersion       advice.Flag = "etcd-version"
	flagJoinStrategy      advice.Flag = "join-strategy"
	flagKey               advice.Flag = "key"
	flagLearner           advice.Flag = "learner"
	flagName              advice.Flag = "name"
	flagPasswordFile      advice.Flag = "password-file"
	flagPeerAutoTLS       advice.Flag = "peer-auto-tls"
	flagPeerCertFile      advice.Flag = "peer-cert-file"
	flagPeerKeyFile       advice.Flag = "peer-key-file"
	flagPeerTrustedCAFile advice.Flag = "peer-trusted-ca-file"
	flagPeerURLs          advice.Flag = "initial-advertise-peer-urls"
	flagSecretFile        advice.Flag = "secret-file"
	flagTimeout           advice.Flag = "timeout"
	flagUnrelated         advice.Flag = "unrelated"
	flagUser              advice.Flag = "user"
	flagWALDir            advice.Flag = "wal-dir"
	flagWhenEmpty         advice.Flag = "bootstrap-when-empty"
)

// startAdvice has the two parts of a hint that advises starting members: that advice, and what applies otherwise.
// WhyNoStatus replaces either part if it knows better.
type startAdvice struct{ start, otherwise advice.Advice }

// adviseStart returns a hint that begins with the advice to start members.
func adviseStart[H hintText](start string, otherwise H) startAdvice {
	return startAdvice{advice.Text(start), adviceOf(otherwise)}
}

// hintText is the set of types that a rule can pass as the hint of a plan.
type hintText interface {
	string | advice.Advice | startAdvice
}

func adviceOf[H hintText](hint H) advice.Advice {
	switch hint := any(hint).(type) {
	case advice.Advice:
		return hint
	case startAdvice:
		return advice.Join("; ", hint.start, hint.otherwise)
	}
	return advice.Text(fmt.Sprint(hint))
}

// hinted returns a plan with a hint of any form.
func hinted[H hintText](p Plan, hint H) *Plan {
	plan := p.WithHint(adviceOf(hint))
	plan.hintToStart, _ = any(hint).(startAdvice)
	return plan
}

// WithHint returns a copy of the plan with another hint.
func (p Plan) WithHint(hint advice.Advice) *Plan {
	p.Hint = hint.String()
	p.hint = hint
	p.hintToStart = startAdvice{}
	p.form = nil // it would hide the new hint

	p.Steps = nil
	if hint.HasCommand() {
		p.Steps = hint.Steps()
	}
	return &p
}

// Advice returns Hint with its commands. A plan that was read from JSON has none.
func (p Plan) Advice() advice.Advice { return p.hint.For(p.Hint) }
