package signed

import (
	"strings"
	"testing"
)

func TestVerify(t *testing.T) {
	old := Keys{"aaaaaaaa": []byte("old")}
	both := Keys{"aaaaaaaa": []byte("old"), "bbbbbbbb": []byte("new")}
	good := string(Sign(both, "order", []byte(`{"a":"<1>"}`)))
	if payload, err := Verify(old, "order", []byte(good)); err != nil || string(payload) != `{"a":"<1>"}` {
		t.Errorf("got %s, %v", payload, err)
	}

	for sealed, want := range map[string]string{
		string(Sign(old, "order", []byte("x"))):      "it is not signed with the secret bbbbbbbb, but only with aaaaaaaa",
		string(Sign(both, "report", []byte("x"))):    "its signature for the secret aaaaaaaa is wrong",
		strings.Replace(good, "1", "2", 1):           "its signature for the secret aaaaaaaa is wrong",
		`{"payload":"x","signatures":{"\u001b":""}}`: "it is not signed with the secret aaaaaaaa",
		good + strings.Repeat(" ", maxSigned):        "it was not written by elastic-etcd",
		"null":                                       "it was not written by elastic-etcd",
	} {
		if _, err := Verify(both, "order", []byte(sealed)); err == nil || err.Error() != want {
			t.Errorf("%.80s: got %v, want %s", sealed, err, want)
		}
	}

	if _, err := Verify(nil, "order", []byte(good)); err == nil {
		t.Error("it opens without a key")
	}
}
