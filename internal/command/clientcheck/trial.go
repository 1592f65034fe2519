package clientcheck

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// Result says how patronictl list ended.
type Result string

const (
	succeeded Result = "ok"
	failed    Result = "failed"
	timedOut  Result = "timeout"
	notTried  Result = "not-tried"
)

// Trial is the outcome of patronictl list.
type Trial struct {
	Result Result `json:"result"`
	Reason string `json:"reason"` // "" for a success

	command, remedy string
}

// knownErrors translates Patroni's log. The log itself is never printed, because a traceback or a YAML error can quote
// a password, even in part or escaped, and not only the one for etcd.
var knownErrors = []struct{ phrase, reason, remedy string }{
	{"suitable configuration of distributed", "Patroni cannot load Python's module for etcd", "install the package python3-etcd or patroni-etcd, or with pip, patroni[etcd3]"},
	{"ModuleNotFoundError", "a Python module is missing", "reinstall Patroni"},
	{"/yaml/", "Patroni cannot parse the configuration", "quote values that have special characters"},
	{"CERTIFICATE_VERIFY_FAILED", "Python rejects etcd's certificate", "check cacert and the certificate"},
	{"SSLError", "the TLS connection fails", "check cacert, cert and key"},
	{"waiting on etcd", "it can use none of the hosts", ""},
}

func explainLog(log string) (reason, remedy string) {
	for _, known := range knownErrors {
		if strings.Contains(log, known.phrase) {
			return known.reason, known.remedy
		}
	}
	return "it exits with an error", ""
}

func (t Trial) finding(file string) *Finding {
	hint := "read Patroni's own error, which may quote a password: " + t.command
	if t.remedy != "" {
		hint = t.remedy + ". For details, " + hint
	}
	return &Finding{patronictlFailed, file, "patronictl list did not succeed: " + t.Reason, advice.Text(hint)}
}

// preventsReading reports whether patronictl list would fail if a problem with this cause were real. It does not write,
// which host it tries first may be a matter of chance, and an old Patroni may get by on a defect of etcd.
func (c Cause) preventsReading() bool {
	return !slices.Contains([]Cause{denied, noQuorum, refused, useProxies, oldPatroni}, c)
}

// addTrial lets Patroni decide whether it can read from etcd. Our own findings only explain a failure. The parameter
// syntax is what we expect Patroni's YAML parser to reject, or nil.
func (r *Report) addTrial(t Trial, file string, syntax *Finding) {
	r.Patronictl = t
	risk := firstTLSRisk(r.Hosts)
	hasBadHost := slices.ContainsFunc(r.Hosts, func(h Host) bool { return !works(h) })

	switch {
	case t.Result == succeeded:
		r.dropDisprovedProblem()
	case syntax != nil:
		r.Problem = syntax
	case r.Problem != nil:
	case t.Result == notTried:
	case t.Result == timedOut && hasBadHost: // Patroni may need longer than we can wait to get past that host
		r.Warnings = append(r.Warnings, *t.finding(file))
	default:
		r.Problem = t.finding(file)
	}

	if risk != nil && t.Result != succeeded {
		r.Warnings = append(r.Warnings, *risk)
	}
}

func (r *Report) dropDisprovedProblem() {
	if r.Problem == nil || !r.Problem.Cause.preventsReading() {
		return
	}

	warning := *r.Problem
	warning.Text = "patronictl can read from etcd, but writing is unconfirmed, because the check of elastic-etcd fails: " + warning.Text
	r.Warnings = append(r.Warnings, warning)
	r.Problem = nil
}

func firstTLSRisk(hosts []Host) *Finding {
	for _, h := range hosts {
		if h.tlsRisk != nil {
			return h.tlsRisk
		}
	}
	return nil
}
