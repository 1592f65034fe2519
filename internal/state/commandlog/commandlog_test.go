package commandlog

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/records"
)

var start = time.Date(2027, 1, 9, 15, 4, 5, 0, time.UTC)

// memory is a store that lists its keys by name, as etcd does.
type memory struct {
	etcdapi.Store
	keys []etcdapi.Key
	now  time.Time
}

func (m *memory) List(context.Context, string) ([]etcdapi.Key, error) {
	return slices.SortedFunc(slices.Values(m.keys), func(a, b etcdapi.Key) int { return strings.Compare(a.Name, b.Name) }), nil
}

func (m *memory) Put(_ context.Context, k etcdapi.Key) error {
	m.keys = append(m.keys, k)
	return nil
}

func (m *memory) Delete(_ context.Context, name string) error {
	m.keys = slices.DeleteFunc(m.keys, func(k etcdapi.Key) bool { return k.Name == name })
	return nil
}

func (m *memory) append(t *testing.T, subject, command string) {
	t.Helper()
	m.now = m.now.Add(100 * time.Millisecond)
	if err := Append(t.Context(), m, Entry{Time: m.now, Subject: subject, Command: command}); err != nil {
		t.Fatal(err)
	}
}

func (m *memory) commands(t *testing.T) (commands []string) {
	t.Helper()
	entries, err := Read(t.Context(), m)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		commands = append(commands, e.Command)
	}
	return commands
}

func TestSampleOpens(t *testing.T) {
	sample, err := os.ReadFile("testdata/entry-1.json")
	if err != nil {
		t.Fatal(err)
	}

	want := Entry{
		Time: start, Host: "etcd-1", User: "alice", Command: "config set snapshot-keep=14",
		Changes: []string{"snapshot-keep: not set -> 14"},
	}
	if got := parse([]etcdapi.Key{{Value: sample}}); !reflect.DeepEqual(got, []Entry{want}) {
		t.Errorf("the sample is %+v, want %+v", got, want)
	}
	if got := want.Key().Value; !bytes.Equal(got, bytes.TrimSpace(sample)) {
		t.Errorf("the entry is stored as %s, want %s", got, sample)
	}
}

func TestUserIsTheCallerOfSudo(t *testing.T) {
	t.Setenv("SUDO_USER", "alice")
	if got := New("evict n2").User; got != "alice" {
		t.Errorf("the user is %q, want alice", got)
	}
}

func TestRepetition(t *testing.T) {
	m := &memory{now: start}
	for _, run := range [][2]string{
		{"size", "resize 5"}, {"", "restart"}, {"", "restart"}, {"auth", "auth enable"},
		{"size", "resize 5"}, // changes nothing
		{"size", "resize 3"}, {"size", "resize 5"},
	} {
		m.append(t, run[0], run[1])
	}

	want := []string{"resize 5", "restart", "restart", "auth enable", "resize 3", "resize 5"}
	if got := m.commands(t); !slices.Equal(got, want) {
		t.Errorf("the commands are %q, want %q", got, want)
	}
}

func TestLimit(t *testing.T) {
	m := &memory{now: start}
	var all []string
	for i := range maxEntries + 2 {
		all = append(all, fmt.Sprint("evict ", i))
		m.append(t, "", all[i])
	}
	if got := m.commands(t); !slices.Equal(got, all[2:]) {
		t.Errorf("the commands are %q, want the last %d", got, maxEntries)
	}
}

func TestDamagedEntryIsSkipped(t *testing.T) {
	m := &memory{now: start}
	for i, value := range []string{`{"command":"cut o`, `{}`, `{"command":"restart","time":7}`, ""} {
		m.keys = append(m.keys, etcdapi.Key{Name: fmt.Sprint(records.Commands.Name, i), Value: []byte(value)})
	}

	m.append(t, "size", "resize 5")
	if got := m.commands(t); !slices.Equal(got, []string{"resize 5"}) {
		t.Errorf("the commands are %q, want only the intact one", got)
	}
}
