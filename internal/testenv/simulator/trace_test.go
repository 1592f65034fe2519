package simulator

import (
	"slices"
	"strings"
	"testing"
)

// replaced is a trace in which member 3 dies, and host 4 takes its place.
const replaced = `
etcd | 3.6.16
log | found 3
log | publish 1
log | publish 2
log | publish 3
log | remove 3
log | add voter at 4
log | publish 4

# what the test did
server | 1 | 0-60 | up
server | 2 | 0-60 | up
server | 3 | 0-20 | up
server | 3 | 20-60 | down
server | 4 | 0-24.5 | down
server | 4 | 24.6-60 | up

# what the hosts saw, asked for and were told, and the members at the end
list | 4 | 21-24 | 1 2 3
call | 4 | 24-24.1 | remove 3 | 1 2 3 | 17 | ok
call | 4 | 24.2-24.3 | add voter at 4 | 1 2 | 17 | ok
list | 4 | 24-24.4 | 1 2 4*
list | 0 | 60- | 1 2 4
`

// TestTrace checks that the trace of a replaced member is accepted. Each modification of that trace either is one that
// etcd could produce, or is rejected for the expected reason.
func TestTrace(t *testing.T) {
	const (
		removal  = "call | 4 | 24-24.1 | remove 3 | 1 2 3 | 17 | ok\n"
		addition = "call | 4 | 24.2-24.3 | add voter at 4 | 1 2 | 17 | ok\n"
	)
	publishesLate := []string{"list | 4 | 21-24 | 1 2 3", "list | 4 | 21-24 | 1 2* 3", "log | publish 2\nlog | publish 3\n", "log | publish 3\nlog | publish 2\n"}
	for _, c := range []struct {
		name, want string
		change     []string // old and new texts
	}{
		{"as it is", "", nil},
		{"the host is killed before the answer", "", []string{addition, "call | 4 | 24.2- | add voter at 4 | 1 2 | 17 | unknown\n"}},
		{"the host asks twice", "", []string{removal, "call | 4 | 23.9-23.95 | remove 3 | 1 2 3 | 17 | unknown\n" + removal}},
		{"the second new host comes too early", "", []string{addition, addition + "call | 5 | 24.3-24.4 | add voter at 5 | 1 2 4 | 19 | few\n"}},
		{"a list that the host foresaw after its removal", "", slices.Concat(publishesLate, []string{addition, "list | 4 | 21-24.2 | 1 2*\n" + addition})},
		{"the same list in another run", "host 4 got the members 1 2*: the log has no such state at that time", slices.Concat(publishesLate, []string{addition, "list | 4 | 24.15-24.2 | 1 2*\n" + addition})},
		{"no host asks for a removal", "entry 4 of the log, remove 3: no host asked for it", []string{removal, ""}},
		{"an answer without an effect", "add voter at 4, asked for by host 4 at 24.2-24.3 s succeeded: the log has no such state at that time", []string{
			"log | add voter at 4\nlog | publish 4\n", "", "list | 4 | 24-24.4 | 1 2 4*\nlist | 0 | 60- | 1 2 4\n", ""}},
		{"an old list", "host 4 got the members 1 2 3: the log has no such state at that time", []string{"list | 4 | 24-24.4 | 1 2 4*", "list | 4 | 24.4-24.5 | 1 2 3"}},
		{"a decision on an old list", "entry 5 of the log, add voter at 4: the members were not those that the host had seen", []string{"| 1 2 | 17", "| 1 2 3 | 17"}},
		{"a member that is up is removed", "entry 4 of the log, remove 3: the member was up", []string{"server | 3 | 0-20 | up\nserver | 3 | 20-60 | down", "server | 3 | 0-60 | up"}},
		{"an add that etcd refuses", "entry 4 of the log, add voter at 4: etcd refuses it in every state that was possible", []string{
			"log | remove 3\nlog | add voter at 4\n", "log | add voter at 4\nlog | remove 3\n",
			removal, "call | 4 | 24.2-24.3 | remove 3 | 1 2 3 4 | 17 | ok\n", addition, "call | 4 | 24-24.1 | add voter at 4 | 1 2 3 | 17 | ok\n"}},
		{"a refusal that etcd does not give", `remove 3, asked for by host 4 at 23-23.1 s: etcd 3.6.16 does not answer "unhealthy" in any state that was possible`, []string{
			removal, "call | 4 | 23-23.1 | remove 3 | 1 2 3 | 17 | unhealthy\n" + removal}},
		{"two hosts at once", "entry 5 of the log, add voter at 4: it follows a change under a newer intent", []string{"| 1 2 | 17", "| 1 2 | 16"}},
	} {
		text := strings.NewReplacer(c.change...).Replace(replaced)
		trace, err := ParseTrace(text)
		if err != nil || text == replaced && c.change != nil {
			t.Fatalf("%s: %v, in\n%s", c.name, err, text)
		}
		got := ""
		if err := trace.Check(); err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
