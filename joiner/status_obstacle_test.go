package joiner

import "testing"

func TestFailureSummary(t *testing.T) {
	for want, f := range map[string]Failure{
		"the password is wrong":                         {Error: "the password is wrong", Denied: AuthFailed},
		"the member answers, but has no quorum":         {Error: "the member answers, but has no quorum"},
		"TLS fails: bad certificate":                    {Denied: TLSFailed, Request: FailedRequest{TLSReason: "bad certificate"}},
		"the port closes connections without an answer": {Request: FailedRequest{Cause: "read tcp", Reset: true}},
	} {
		f.URL = "https://n2:2379"
		if got := f.Summary(); got != want {
			t.Errorf("the summary of %+v = %q, want %q", f, got, want)
		}
	}
}
