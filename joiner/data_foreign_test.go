package joiner

import "testing"

// A member list may be forged, so a message quotes only its first URLs.
func TestSomeURLs(t *testing.T) {
	urls := []string{"http://a:2380", "http://b:2380", "http://c:2380", "http://d:2380", "http://e:2380"}
	if got, want := quoteFirstURLs(urls), `["http://a:2380" "http://b:2380" "http://c:2380"] and 2 more`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
