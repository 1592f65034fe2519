package secretrotate

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

func TestScreenKeepsTheCommandsOfAFinishedRotation(t *testing.T) {
	r := Result{New: "0000000b", Old: "0000000a"}
	r.finish(patroni)

	shown := screen.Terminal{Width: 40}.Render(report{Rotation: r})

	for line := range strings.Lines(r.Text(false)) {
		isCommand := strings.HasPrefix(line, "  ")
		if isCommand && !strings.Contains(shown, "\n"+line) {
			t.Errorf("the screen lacks the line %q:\n%s", line, shown)
		}
	}
}
