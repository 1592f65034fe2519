package screen

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestScreenfulFitsTheTerminal(t *testing.T) {
	page := DrawFunc(func(p *Page) {
		p.Styled(Good, "all voters healthy")
		p.Command("elastic-etcd maintain --nospace")
		p.Verbatim("n1\nn2\n")
	})

	got := Terminal{Width: 20, Height: 4, HasColor: true}.screenful(page)
	want := []string{"\x1b[32mall voters healthy\x1b[0m", "  elastic-etcd m...", "... 2 more lines"}
	if !slices.Equal(got, want) {
		t.Errorf("lines = %q, want %q", got, want)
	}
}

func TestLiveReplacesThePreviousPage(t *testing.T) {
	out, err := os.Create(filepath.Join(t.TempDir(), "screen"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()

	live := Live{frame: frame{out: out}}
	for _, text := range []string{"a\nb", "c"} {
		if err := live.Show(DrawFunc(func(p *Page) { p.Verbatim(text) })); err != nil {
			t.Fatal(err)
		}
	}

	got, err := os.ReadFile(out.Name())
	if err != nil {
		t.Fatal(err)
	}

	if want := "\ra\x1b[K\nb\x1b[K\n\x1b[J" + "\x1b[2A\rc\x1b[K\n\x1b[J"; string(got) != want {
		t.Errorf("output = %q, want %q", got, want)
	}
}
