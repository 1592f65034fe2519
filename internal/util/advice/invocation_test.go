package advice

import "testing"

func TestInvocationCompletes(t *testing.T) {
	i := Invocation{
		Flags:      []string{"--unit=my etcd", "--user=root"},
		TakesFlags: map[string]bool{"recover": true, "recover plan": false, "recover apply": true, "secret": false},
	}
	const flags = " '--unit=my etcd' --user=root"
	for line, want := range map[string]string{
		"elastic-etcd recover":                        "elastic-etcd recover" + flags,
		"elastic-etcd recover apply p.json":           "elastic-etcd recover apply" + flags + " p.json",
		"stop && elastic-etcd recover --yes && start": "stop && elastic-etcd recover" + flags + " --yes && start",
		"elastic-etcd recover --unit=a":               "elastic-etcd recover --user=root --unit=a",
		"elastic-etcd recover plan a.json":            "",
		"elastic-etcd recover --help":                 "",
		"elastic-etcd secret new >etcd.secret":        "",
		"elastic-etcd recovery":                       "",
		"recover":                                     "",
		`mv 'a'\''b && elastic-etcd recover' c`:       "",
	} {
		if want == "" {
			want = line
		}
		if got := i.Complete(Line(line)).String(); got != want {
			t.Errorf("Complete(%q) = %q, want %q", line, got, want)
		}
		if got := (Invocation{}).Complete(Line(line)).String(); got != line {
			t.Errorf("the zero value makes %q of %q, want no change", got, line)
		}
	}
}
