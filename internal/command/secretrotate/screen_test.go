package secretrotate

import (
	"errors"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

func TestScreenKeepsTheCommandsOfAFinishedRotation(t *testing.T) {
	r := Result{New: "0000000b", Old: "0000000a"}
	r.finish(patroni)

	shown := screen.Terminal{Width: 40}.Render(report{Rotation: r})

	for line := range strings.Lines(output.TextOf(report{Rotation: r})) {
		isCommand := strings.HasPrefix(line, "  ")
		if isCommand && !strings.Contains(shown, "\n"+line) {
			t.Errorf("the screen lacks the line %q:\n%s", line, shown)
		}
	}
}

func TestRotationWithoutAVerifiedBackupSaysSo(t *testing.T) {
	r := Result{New: "0000000b", Old: "0000000a", Finished: true}
	r.warnOfBackups(errors.New("the bucket is down"))

	got := output.TextOf(report{Rotation: r})

	for _, want := range []string{"not yet for the backups", "the bucket is down", "\n  elastic-etcd snapshot save\n"} {
		if !strings.Contains(got, want) {
			t.Errorf("got\n%swant it to contain %q", got, want)
		}
	}
}

func TestQuestionAsJSON(t *testing.T) {
	var b strings.Builder
	q := Question{Lines: advice.LinesOf("why", "how:").Then(writeCAs)}
	if err := format.WriteJSON(&b, q); err != nil {
		t.Fatal(err)
	}

	got := strings.Join(strings.Fields(b.String()), " ")
	if want := `{ "text": "why\nhow:", "commands": [ "elastic-etcd secret ca >ca.pem" ] }`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
