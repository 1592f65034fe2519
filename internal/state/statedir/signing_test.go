package statedir

import (
	"reflect"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
)

func TestSigningRecordSample(t *testing.T) {
	got := SigningRecord("testdata/signing-1.json").Read()
	want := rotation.Signing{Sole: "bbbbbbbb", Retired: "bbbbbbbb", Dropped: secret.Dropped{{ID: "aaaaaaaa"}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("record = %+v, want %+v", got, want)
	}
}
