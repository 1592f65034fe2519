package joiner

import (
	"fmt"
	"strings"
)

// A hint often tells the operator to pass a flag. On a host that has a configuration file, the
// operator sets a variable in that file instead, so the caller adds the names of these variables
// to the hint. For that it needs the flags as data. A rule therefore never spells a flag of
// elastic-etcd in a hint, but passes one of the constants below to advise:
//
//	refuse(NameInUse, text, advise("give every host a name of its own (%s)", flagName))
//
// A hint that names no flag can be a plain string.

// ownFlag is the name of a flag of elastic-etcd. It prints with two dashes.
type ownFlag string

func (f ownFlag) String() string { return "--" + string(f) }

// The flags that hints name.
const (
	flagCACert            ownFlag = "cacert"
	flagCert              ownFlag = "cert"
	flagClientPort        ownFlag = "client-port"
	flagClusterSize       ownFlag = "cluster-size"
	flagClusterState      ownFlag = "initial-cluster-state"
	flagDataCheck         ownFlag = "data-check"
	flagDataDir           ownFlag = "data-dir"
	flagDeadAfter         ownFlag = "dead-after"
	flagDefragDespite     ownFlag = "defrag-despite"
	flagDiscovery         ownFlag = "discovery"
	flagEndpoints         ownFlag = "endpoints"
	flagEtcdBinary        ownFlag = "etcd-binary"
	flagEtcdVersion       ownFlag = "etcd-version"
	flagJoinStrategy      ownFlag = "join-strategy"
	flagKey               ownFlag = "key"
	flagLearner           ownFlag = "learner"
	flagName              ownFlag = "name"
	flagPasswordFile      ownFlag = "password-file"
	flagPeerAutoTLS       ownFlag = "peer-auto-tls"
	flagPeerCertFile      ownFlag = "peer-cert-file"
	flagPeerKeyFile       ownFlag = "peer-key-file"
	flagPeerTrustedCAFile ownFlag = "peer-trusted-ca-file"
	flagPeerURLs          ownFlag = "initial-advertise-peer-urls"
	flagSecretFile        ownFlag = "secret-file"
	flagTimeout           ownFlag = "timeout"
	flagUnrelated         ownFlag = "unrelated"
	flagUser              ownFlag = "user"
	flagWALDir            ownFlag = "wal-dir"
)

// advice is the text of a hint with the flags that it names.
type advice struct {
	text string
	// flags are separated by spaces. A slice would keep Plan from being comparable.
	flags string
	// toStart is set if the hint advises starting members.
	toStart startAdvice
}

// startAdvice has the two parts of a hint that advises starting members: that advice, and what applies otherwise.
// WhyNoStatus replaces either part if it knows better.
type startAdvice struct{ start, otherwise string }

// adviseStart returns a hint that begins with the advice to start members.
func adviseStart[H hintText](start string, otherwise H) advice {
	a := advise("%s; %v", start, otherwise)
	a.toStart = startAdvice{start, fmt.Sprint(otherwise)}
	return a
}

func (a advice) String() string { return a.text }

func (a advice) flagNames() []string { return strings.Fields(a.flags) }

// advise formats a hint as fmt.Sprintf does. It records each argument that is a flag, and the
// flags of each argument that is an advice itself.
func advise(format string, args ...any) advice {
	var names []string
	for _, arg := range args {
		switch arg := arg.(type) {
		case ownFlag:
			names = append(names, string(arg))
		case advice:
			names = append(names, arg.flagNames()...)
		}
	}
	return advice{text: fmt.Sprintf(format, args...), flags: strings.Join(names, " ")}
}

// hintText is the set of types that a rule can pass as the hint of a plan.
type hintText interface{ string | advice }

func adviceOf[H hintText](hint H) advice {
	if a, isAdvice := any(hint).(advice); isAdvice {
		return a
	}
	return advice{text: fmt.Sprint(hint)}
}

// withHint returns a copy of the plan with another hint.
func (p Plan) withHint(hint advice) *Plan {
	p.Hint = hint.text
	p.hintFlags = hint.flags
	p.hintToStart = hint.toStart
	return &p
}

// advice returns the hint of the plan, to be quoted in a longer one.
func (p Plan) advice() advice { return advice{text: p.Hint, flags: p.hintFlags} }

// HintFlags returns the flags of elastic-etcd that Hint names, in the order of the text and without
// their dashes, such as "cluster-size". A plan that was read from JSON has none.
func (p Plan) HintFlags() []string { return p.advice().flagNames() }
