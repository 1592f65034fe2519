package screen

import (
	"strings"
	"testing"
	"unicode"

	"github.com/sttts/elastic-etcd/internal/util/advice"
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
		{"spaces in a name", `"a  b" is down`, []string{`"a  b" is down`}},
		{"name of a command", "see elastic-etcd restart --all now", []string{"see", "elastic-etcd restart --all", "now"}},
		{"text like a command", "run: `rm y`", []string{"run: `rm y`"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			checkPage(t, 20, func(p *Page) { p.Text(tc.text) }, tc.want...)
		})
	}
}

func TestAdvice(t *testing.T) {
	for name, tc := range map[string]struct {
		text advice.Advice
		want []string
	}{
		"final command": {advice.Of("then run: `ip address flush to ::1`"), []string{"then run:", "  ip address flush to ::1"}},
		"in a clause":   {advice.Of("run `rm x`; or wait"), []string{"run", "  rm x", "or wait"}},
		"in a sentence": {advice.Of("run `systemctl start etcd` on it"), []string{"run", "systemctl start etcd", "on it"}},
		"in an aside":   {advice.Of("(run `rm x`) now"), []string{"(run rm x) now"}},
		"argument":      {advice.Of("run: `etcdctl get %s`", "a;  b, on c"), []string{"run:", "  etcdctl get 'a;  b, on c'"}},
		"loop":          {advice.Of("add: `for a in b; do c; done`"), []string{"add:", "  for a in b; do c; done"}},
	} {
		t.Run(name, func(t *testing.T) {
			checkPage(t, 20, func(p *Page) { p.Advice(tc.text) }, tc.want...)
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
			p.Warning(advice.Warning{Text: text, Hint: advice.Text(text)})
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
