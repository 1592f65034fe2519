package main

import (
	"slices"
	"strings"
	"testing"
)

const events = `
{"Action":"output","Test":"TestGood","Output":"    good_test.go:1: fine\n"}
{"Action":"pass","Test":"TestGood"}
{"Action":"output","Test":"TestBad/3.5","Output":"    bad_test.go:7: m1# elastic-etcd restart\n"}
{"Action":"output","Test":"TestBad/3.5","Output":"    bad_test.go:9: got exit code 78\n"}
{"Action":"output","Test":"TestBad/3.5","Output":"        stderr: info copied the data\n"}
{"Action":"output","Test":"TestBad/3.5","Output":"        error reason=etcd-runs\n"}
{"Action":"output","Test":"TestBad/3.5","Output":"    lab.go:93: --- etcd on host1, end of the log:\n"}
{"Action":"output","Test":"TestBad/3.5","Output":"        elected leader\n"}
{"Action":"output","Test":"TestBad/3.5","Output":"    lab.go:80: processor time: etcd 0.5 s in 4 starts\n"}
{"Action":"output","Test":"TestBad/3.5","Output":"--- FAIL: TestBad/3.5 (1.00s)\n"}
{"Action":"fail","Test":"TestBad/3.5"}
{"Action":"fail","Test":"TestBad"}
{"Action":"output","Test":"TestSlow","Output":"panic: test timed out after 45m0s\n"}
{"Action":"fail"}
`

func TestSummary(t *testing.T) {
	failed, err := read(strings.NewReader(events))
	if err != nil {
		t.Fatal(err)
	}
	const timedOut = "FAIL TestSlow: panic: test timed out after 45m0s"
	for n, want := range map[int][]string{
		0: {"FAIL TestBad/3.5: bad_test.go:9: got exit code 78", timedOut},
		3: {"FAIL TestBad/3.5: bad_test.go:7: m1# elastic-etcd restart", "    bad_test.go:9: got exit code 78", "    error reason=etcd-runs", timedOut},
	} {
		var got []string
		for _, test := range failed {
			got = append(got, test.summary(n)...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%d lines for each: got %q, want %q", n, got, want)
		}
	}
}
