package screen

import (
	"strings"
	"testing"
	"unicode"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

func checkPage(t *testing.T, width int, draw DrawFunc, want ...string) {
	t.Helper()
	got := Terminal{Width: width}.Render(draw)
	if joined := strings.Join(want, "\n") + "\n"; got != joined {
		t.Errorf("at %d columns, the page is:\n%s\nwant:\n%s", width, got, joined)
	}
}

func TestText(t *testing.T) {
	for _, tc := range []struct {
		name, text string
		want       []string
	}{
		{"words", "one voter may fail, but not two", []string{"one voter may fail,", "but not two"}},
		{"wide characters", "東京東京東京 大阪大阪大阪", []string{"東京東京東京", "大阪大阪大阪"}},
		{"long path", "see /etc/elastic-etcd/elastic-etcd.conf now", []string{"see", "/etc/elastic-etcd/elastic-etcd.conf", "now"}},
		{"final command", "then run: elastic-etcd restart --all", []string{"then run:", "  elastic-etcd restart --all"}},
		{"command in a clause", "run elastic-etcd evict n2; or wait", []string{"run", "  elastic-etcd evict n2", "or wait"}},
		{"command in a sentence", "run elastic-etcd leave on its host", []string{"run", "elastic-etcd leave", "on its host"}},
		{"quoted argument", "run: etcdctl get 'a;  b, on c'", []string{"run:", "  etcdctl get 'a;  b, on c'"}},
		{"spaces in a name", `"a  b" is down`, []string{`"a  b" is down`}},
		{"two commands", "run: rm x; rm y", []string{"run:", "  rm x", "  rm y"}},
		{"short name", "run: elastic-etcd evict a", []string{"run:", "  elastic-etcd evict a"}},
		{"cause behind a command", "run rm x: access denied", []string{"run rm x: access", "denied"}},
		{"owner with a colon", "run: chown etcd: /var/lib/etcd", []string{"run:", "  chown etcd: /var/lib/etcd"}},
		{"rule of a firewall", "run: ufw allow from ::1 to any", []string{"run:", "  ufw allow from ::1 to any"}},
		{"apostrophe", "rm hit etcd's log and its data", []string{"rm hit etcd's log", "and its data"}},
		{"name like a command", `"x: rm y; z" is down`, []string{`"x: rm y; z" is down`}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			checkPage(t, 20, func(p *Page) { p.Text(tc.text) }, tc.want...)
		})
	}
}

func TestTable(t *testing.T) {
	members := func(version Style) DrawFunc {
		return func(p *Page) {
			p.Table(Table{
				Columns: []Column{{Heading: "NAME"}, {Heading: "EMPTY"}, {Heading: "ETCD", IsOptional: true}, {Heading: "HEALTH"}},
				Rows:    [][]Cell{{{Text: "n1"}, {}, {"3.7.5", version}, {Text: "does not answer on its client port"}}},
			})
		}
	}

	t.Run("has all columns if there is room", func(t *testing.T) {
		checkPage(t, 49, members(Plain), "  NAME  ETCD   HEALTH", "  n1    3.7.5  does not answer on its client port")
	})

	t.Run("leaves out an optional column", func(t *testing.T) {
		checkPage(t, 48, members(Plain), "  NAME  HEALTH", "  n1    does not answer on its client port")
	})

	t.Run("keeps a problem, and wraps", func(t *testing.T) {
		checkPage(t, 48, members(Caution), "  NAME  ETCD   HEALTH", "  n1    3.7.5  does not answer on its client", "               port")
	})

	t.Run("becomes a list", func(t *testing.T) {
		checkPage(t, 30, members(Plain), "  n1", "    health  does not answer on", "            its client port")
	})
}

func FuzzNoControlSequence(f *testing.F) {
	for _, text := range []string{"\x1b[2J", "a\rb", "\u009b2J", "\x9b2J", "\u202eevil", "run: rm \x1b]0;x\a", " ", ""} {
		f.Add(text, uint8(80))
		f.Add(text, uint8(1))
	}

	f.Fuzz(func(t *testing.T, text string, width uint8) {
		terminal := Terminal{Width: int(width), Height: defaultHeight}
		shown := terminal.Render(DrawFunc(func(p *Page) {
			p.Labeled(Bad, text, text)
			p.Warning(format.Warning{Text: text, Hint: text})
			p.Steps(Step{text, text})
			p.Facts(Fact{Name: text, Value: text})
			p.Verbatim(text)
			p.Table(Table{Columns: []Column{{Heading: text}, {}}, Rows: [][]Cell{{{Text: text}, {Text: text}}}})
		}))

		running := progress{hosts: []HostRow{{Name: text, State: text}}, activity: text}
		shown += strings.Join(running.lines(terminal, running.since), "\n")

		shown = strings.ToValidUTF8(shown, "\x00") // some terminals take the byte 0x9b for the start of a sequence
		if strings.ContainsFunc(shown, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }) {
			t.Errorf("%q reaches the terminal as %q", text, shown)
		}
	})
}
