package timelimit_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/timelimit"
)

const sceneEnv = "TIMELIMIT_SCENE"

func runOutOfTime(t *testing.T) {
	cluster.New(t).WaitForWithin(time.Millisecond, "a leader", func(context.Context) error { return errors.New("there is none") })
}

// scenes are the ways in which a test can fail, each with whether the test may be retried.
var scenes = map[string]struct {
	again bool
	play  func(t *testing.T)
}{
	"a time limit":            {true, runOutOfTime},
	"in a subtest":            {true, func(t *testing.T) { t.Run("3.6", runOutOfTime) }},
	"a wrong result before":   {false, func(t *testing.T) { t.Error("exit code 78"); runOutOfTime(t) }},
	"a wrong result after":    {false, func(t *testing.T) { t.Cleanup(func() { t.Error("data is lost") }); runOutOfTime(t) }},
	"a wrong result beside":   {false, func(t *testing.T) { t.Run("3.6", runOutOfTime); t.Error("exit code 78") }},
	"the words of a time-out": {false, func(t *testing.T) { timelimit.Test(t).Fatalf("%v", errors.New("exit code 75: timeout after 20s")) }},
}

// TestScene is the test that TestTryAgain runs.
func TestScene(t *testing.T) {
	if scene, known := scenes[os.Getenv(sceneEnv)]; known {
		scene.play(t)
	}
}

// TestTryAgain checks that a first attempt passes only if running out of time was its only failure, and that the test
// is then on the retry list. A second attempt has no list, and must fail in every case.
func TestTryAgain(t *testing.T) {
	for name, scene := range scenes {
		list := filepath.Join(t.TempDir(), "list")
		out, err := try(t, name, list)
		listed, _ := os.ReadFile(list)
		if (err == nil) != scene.again || scene.again && string(listed) != "TestScene\n" {
			t.Errorf("%s: %v, and the list is %q\n%s", name, err, listed, out)
		}
		if out, err := try(t, name, ""); err == nil {
			t.Errorf("%s: the second try passes\n%s", name, out)
		}
	}
}

func try(t *testing.T, scene, list string) ([]byte, error) {
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestScene$")
	cmd.Env = append(os.Environ(), sceneEnv+"="+scene, timelimit.ListEnv+"="+list)
	return cmd.CombinedOutput()
}
