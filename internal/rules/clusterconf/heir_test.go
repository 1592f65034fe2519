package clusterconf

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestInherit reads a Heir as JSON, and then one report for each of up to three members. To update the results, pass -rewrite.
func TestInherit(t *testing.T) {
	datadriven.RunTest(t, "testdata/inherit.txt", func(t *testing.T, d *datadriven.TestData) string {
		input := json.NewDecoder(strings.NewReader(d.Input))
		input.DisallowUnknownFields()
		h := Heir{Own: Report{Serving: &Serving{Issuer: BySecret}}, Reports: map[joiner.ID]Report{}}
		if err := input.Decode(&h); err != nil {
			t.Fatal(err)
		}

		for id := joiner.ID(1); id <= 3; id++ {
			h.Members = append(h.Members, joiner.Member{ID: id, Name: "n" + id.String()})
			if !input.More() {
				continue
			}

			var r Report
			if err := input.Decode(&r); err != nil {
				t.Fatal(err)
			}
			h.Reports[id] = r
		}

		inherited, omitted := h.Inherit()
		text := fmt.Sprintf("%q\n", inherited.Describe())
		for _, o := range omitted {
			text += o.Warning("CONF", "", "elastic-etcd restart").String() + "\n"
		}

		return text
	})
}

func TestSampleOfReportWithListeners(t *testing.T) {
	sample, err := os.ReadFile("testdata/report-1-serving.json")
	if err != nil {
		t.Fatal(err)
	}

	listeners := Listeners{Loopback: true, Metrics: Port{Port: 2381, Network: true}, V2: true, Gateway: On}
	want := Report{
		Cluster:   cluster,
		Member:    1,
		Settings:  map[Name]HostValue{Quota: {Value: "8000000000", Source: FromMembers}},
		Serving:   &Serving{Listeners: listeners, HTTP: true, LoopbackHTTP: true, Issuer: ByOwnCA},
		Inherited: []Name{Quota},
	}
	if got := VerifyReports(oldKey, cluster, map[string][]byte{ReportKey(1): sample})[1]; !reflect.DeepEqual(got, want) {
		t.Errorf("sample = %+v, want %+v", got, want)
	}
}
