package joiner

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestReleaseText(t *testing.T) {
	for text, want := range map[string]string{"3.5.16": "3.5.16", "v3.5.0": "3.5.0", "3.7.0-rc.1": "3.7.0", "3.6.1+git": "3.6.1", "": "unknown"} {
		var r Release
		if err := r.UnmarshalText([]byte(text)); err != nil || r.String() != want {
			t.Errorf("%q: %s, %v", text, r, err)
		}
		b, err := r.MarshalText()
		var back Release
		if err != nil || back.UnmarshalText(b) != nil || back != r {
			t.Errorf("%q: %q, %v: %s", text, b, err, back)
		}
	}
	for _, text := range []string{"3.5", "3.5.x", "3.5.16.1", "-3.5.1", "3..1", "99999999999.1.1"} {
		if r, err := ParseRelease(text); err == nil || r.Known() {
			t.Errorf("%q: %s", text, r)
		}
	}
}

// An observation without patch levels remains readable.
func TestOldObservation(t *testing.T) {
	var o Observation
	if err := json.Unmarshal([]byte(`{"etcd_version":{"major":3,"minor":5}}`), &o); err != nil || o.EtcdVersion != (Version{3, 5}) || o.EtcdRelease.Known() {
		t.Errorf("%+v, %v", o, err)
	}
	if b, err := json.Marshal(o); err != nil || strings.Contains(string(b), "etcd_release") {
		t.Errorf("%s, %v", b, err)
	}
}
