package cluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
)

// unitlessPatches let restart --all and maintain work on a host without systemd.
var unitlessPatches = []struct{ file, old, new string }{
	{"rollout.go", "rolloutexec.RestartHandler{Host: h, Unit: t}", "orUnitless(rolloutexec.RestartHandler{Host: h, Unit: t})"},
	{"settings.go", "return settings.Settings{}, errNoUnit", "_ = errNoUnit"},
}

// addUnitless adds testdata/unitless.go and its patches to an overlay for go build.
func addUnitless(root, overlay string) error {
	var files struct{ Replace map[string]string }
	text, err := os.ReadFile(overlay)
	if err != nil {
		return err
	}

	if err := json.Unmarshal(text, &files); err != nil {
		return err
	}

	files.Replace[filepath.Join(root, "internal", "cli", "unitless.go")] = filepath.Join(root, "e2e", "harness", "cluster", "testdata", "unitless.go")
	for _, p := range unitlessPatches {
		source := filepath.Join(root, "internal", "cli", p.file)
		patched := filepath.Join(filepath.Dir(overlay), p.file)
		code, err := os.ReadFile(source)
		if err != nil {
			return err
		}
		if !bytes.Contains(code, []byte(p.old)) {
			return fmt.Errorf("%s has no %q to patch", source, p.old)
		}
		if err := os.WriteFile(patched, bytes.ReplaceAll(code, []byte(p.old), []byte(p.new)), 0o644); err != nil {
			return err
		}
		files.Replace[source] = patched
	}

	if text, err = json.Marshal(files); err != nil {
		return err
	}

	return os.WriteFile(overlay, text, 0o644)
}
