package firstaid

import "testing"

func TestListensOnLocalhost(t *testing.T) {
	const peer = "http://10.0.0.1:2380"
	for _, tc := range []struct {
		clients, peers string
		want           bool
	}{
		{"", "", true},
		{"http://10.0.0.1:2379,http://127.0.0.1:2379", peer, true},
		{"http://0.0.0.0:2379", peer, true},
		{"http://10.0.0.1:2379", "http://0.0.0.0:2380", true},
		{"http://10.0.0.1:2379", peer, false},
		{"https://127.0.0.1:2379", peer, false},
		{"http://127.0.0.1:4001", peer, false},
	} {
		if got := listensOnLocalhost(tc.clients, tc.peers); got != tc.want {
			t.Errorf("with clients at %q and peers at %q: got %t, want %t", tc.clients, tc.peers, got, tc.want)
		}
	}
}
