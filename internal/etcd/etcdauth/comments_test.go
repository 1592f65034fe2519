package etcdauth

import (
	"reflect"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestFoldedCommentsKeepTheSettings(t *testing.T) {
	client, err := NewClientOf("patroni", []string{"/a  # b/"}, false)
	if err != nil {
		t.Fatal(err)
	}

	keys := patroniKeys{names: []string{"/a  # b/" + strings.Repeat("s", 50) + "/leader"}}
	for _, i := range []Issued{
		{namespace: namespaceLines(client.writablePaths(), patroniKeys{}, patroniKeys{})},
		{namespace: namespaceLines(client.writablePaths(), keys, keys), Balancer: "https://lb:2379"},
	} {
		i.Client, i.Out, i.Password = client, "/etc/patroni/etcd", "secret"
		var got, want map[string]any
		folded := FoldComments(i.patroni())
		if err := yaml.Unmarshal([]byte(i.patroni()), &want); err != nil {
			t.Fatal(err)
		}
		if err := yaml.Unmarshal([]byte(folded), &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("FoldComments has the settings %v (%v), want %v:\n%s", got, err, want, folded)
		}

		text, _, _ := strings.Cut(FoldComments(i.Text()), "# For etcdctl")
		for line := range strings.SplitSeq(text, "\n") {
			if len(line) > commentWidth {
				t.Errorf("%q has %d columns, want at most %d", line, len(line), commentWidth)
			}
		}
		if want := "# chown -R postgres /etc/patroni/etcd\n"; !strings.Contains(text, want) {
			t.Errorf("want %q in:\n%s", want, text)
		}
	}
}
