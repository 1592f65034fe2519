package risk

import (
	"slices"
	"strings"
	"testing"
)

func TestWrongClientURL(t *testing.T) {
	const client, peer = "https://10.0.0.2:2379", "https://10.0.0.2:2380"
	for _, c := range []struct{ advertised, reached, want string }{
		{client, client, ""},
		{client + ",https://localhost:2379", client, ""},
		{client, "", ""},
		{"https://localhost:2379", peer, "its own host"},
		{"https://0.0.0.0:2379", peer, "its own host"},
		{"https://10.0.0.1:2379", peer, "another member"},
		{"https://10.0.0.9:2379", peer, ""}, // its client port may only be slow
	} {
		f := healthy(3)
		member(f, 2).ClientURLs = strings.Split(c.advertised, ",")
		member(f, 2).Health.Reached = c.reached
		found := Find(*f)
		i := slices.IndexFunc(found, func(r Risk) bool {
			return r.Code == WrongClientURL && slices.Contains(r.Members, incidentMember(*member(f, 2)))
		})
		if isReported := i >= 0; isReported != (c.want != "") || (isReported && !strings.Contains(found[i].Text, c.want)) {
			t.Errorf("%s, reached at %q: %+v, want %q", c.advertised, c.reached, found, c.want)
		}
	}
}
