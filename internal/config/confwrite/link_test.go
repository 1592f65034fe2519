package confwrite

import (
	"testing"
)

func TestLinkOfAnEarlierReleaseIsRecognized(t *testing.T) {
	const text = "# It has also made the link /etc/systemd/system-generators/elastic-etcd-generator.\n"
	if !HasMadeLink(Header("setup") + text) {
		t.Errorf("detach would leave the link of a file with %q", text)
	}
}
